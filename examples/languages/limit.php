<?php

// Asks Murmurate whether to serve the current request. See docs/guides/other-languages.md.

// Sets the rate limit headers. If the request is denied, sends the denial and ends the script.
function enforceLimits(): void
{
    $answer = admit(describeRequest());
    if ($answer === null) {
        return; // no node answered: fail open
    }
    foreach ($answer['headers'] as [$name, $value]) {
        header("$name: $value", false);
    }
    if (!$answer['allowed']) {
        http_response_code($answer['status']);
        exit($answer['body']);
    }
    usleep($answer['delay_ms'] * 1000);
}

function admit(array $request): ?array
{
    $context = stream_context_create(['http' => [
        'method' => 'POST',
        'header' => ['Content-Type: application/json', 'X-Murmurate-Timeout-Ms: 2000'],
        'content' => json_encode(['request' => $request], JSON_THROW_ON_ERROR),
        'timeout' => 2,
        'ignore_errors' => true, // return the body of an error too
    ]]);
    $response = @file_get_contents('http://127.0.0.1:7380/v1/admit', false, $context);
    if ($response === false) {
        error_log('Murmurate did not answer');
        return null;
    }
    $answer = json_decode($response, true);
    if (!isset($answer['allowed'])) {
        throw new RuntimeException("Murmurate refused the call: $response");
    }
    return $answer;
}

function describeRequest(): array
{
    $latin1 = fn (string $text) => mb_convert_encoding($text, 'UTF-8', 'ISO-8859-1');
    $headers = [];
    foreach (getallheaders() as $name => $value) {
        $headers[] = [$latin1($name), $latin1($value)];
    }
    $target = explode('?', $_SERVER['REQUEST_URI'], 2);
    return [
        'method' => $_SERVER['REQUEST_METHOD'],
        'host' => $latin1($_SERVER['HTTP_HOST'] ?? ''),
        'path' => $latin1($target[0]),
        'query' => $latin1($target[1] ?? ''),
        'peer' => $_SERVER['REMOTE_ADDR'],
        'headers' => $headers,
        'body' => false,
    ];
}
