<?php

// A front controller that finds its route as Symfony and Laravel do, and names the handler in a header.

require_once 'Symfony/Component/HttpFoundation/autoload.php';

header('Content-Length: 0');
$path = Symfony\Component\HttpFoundation\Request::createFromGlobals()->getPathInfo();
if (rtrim(rawurldecode($path), '/') === '/login') {
    header('X-Handler: login');
}
