<?php

require __DIR__ . '/limit.php';

enforceLimits();
echo "ok\n";
