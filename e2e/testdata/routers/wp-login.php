<?php

header('Content-Length: 0');
header('X-Handler: wp-login');
