<?php

// Runs the PHP libraries for TestRedisLibraries. e2e/clients/redislibdrivers_test.go has the protocol.

use Illuminate\Cache;
use Illuminate\Redis\RedisManager;
use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Lock;
use Symfony\Component\RateLimiter\RateLimiterFactory;
use Symfony\Component\RateLimiter\Storage\CacheStorage;

require_once 'Illuminate/Cache/autoload.php';
require_once 'Illuminate/Redis/autoload.php';
require_once 'Predis/autoload.php';
require_once 'Symfony/Component/Cache/autoload.php';
require_once 'Symfony/Component/Lock/autoload.php';
require_once 'Symfony/Component/RateLimiter/autoload.php';

$url = "redis://$argv[1]";

// Returns a function that decides one call. Like a PHP request, it has its own connection.
$laravel = function (string $kind, string $client, string $key, int $limit, int $seconds) use ($url) {
    $redis = new RedisManager(null, $client, ['default' => ['url' => $kind === 'funnel' ? "$url/1" : $url]]);
    $limiter = new Cache\RateLimiter(new Cache\Repository(new Cache\RedisStore($redis)));
    $admit = fn () => true;
    $deny = fn () => false;
    return match ($kind) {
        'limiter' => fn () => $limiter->attempt($key, $limit, $admit, $seconds),
        'throttle' => fn () => $redis->throttle($key)->allow($limit)->every($seconds)->block(0)->then($admit, $deny),
        // A job that is admitted never resumes, and so keeps its slot.
        'funnel' => function () use ($redis, $key, $limit, $seconds, $deny) {
            $funnel = $redis->funnel("$key:")->limit($limit)->releaseAfter($seconds)->block(0);
            $job = new Fiber(fn () => $funnel->then(fn () => Fiber::suspend(), $deny));
            $job->start();
            return $job->isSuspended();
        },
    };
};

$symfony = function (string $policy, string $client, string $key, int $limit, int $seconds) use ($url) {
    $redis = RedisAdapter::createConnection($url, $client === 'predis' ? ['class' => Predis\Client::class] : []);
    $window = ['interval' => "$seconds seconds"];
    $options = $policy === 'token_bucket' ? ['rate' => $window + ['amount' => $limit]] : $window;
    $factory = new RateLimiterFactory(
        ['id' => 'calls', 'policy' => $policy, 'limit' => $limit] + $options,
        new CacheStorage(new RedisAdapter($redis)),
        $client === 'unlocked' ? null : new Lock\LockFactory(new Lock\Store\RedisStore($redis)),
    );
    return fn () => $factory->create($key)->consume()->isAccepted();
};

while ($request = fscanf(STDIN, '%s %s %d %d %d')) {
    [$library, $key, $limit, $seconds, $calls] = $request;
    [$framework, $kind, $client] = explode('/', $library);
    $results = [];
    $decide = null;
    while (count($results) < $calls) {
        try {
            $decide ??= ($framework === 'laravel' ? $laravel : $symfony)($kind, $client, $key, $limit, $seconds);
            $results[] = $decide();
        } catch (Exception $error) {
            $results[] = $error::class . ": {$error->getMessage()} {$error->getPrevious()?->getMessage()}";
            $decide = null;
        }
    }
    echo json_encode($results), "\n";
}
