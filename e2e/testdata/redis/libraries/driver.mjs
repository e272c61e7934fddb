// Runs the Node.js libraries for TestRedisLibraries. e2e/clients/redislibdrivers_test.go has the protocol.
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import fastifyRateLimit from '@fastify/rate-limit';
import { ThrottlerStorageRedisService } from '@nest-lab/throttler-storage-redis';
import AsyncLimiter from 'async-ratelimiter';
import { rateLimit } from 'express-rate-limit';
import Fastify from 'fastify';
import Redis from 'ioredis';
import { RedisStore } from 'rate-limit-redis';
import { RateLimiterRedis, RateLimiterRedisNonAtomic } from 'rate-limiter-flexible';
import Limiter from 'ratelimiter';
import { createClient } from 'redis';
import { IORedisRateLimiter, NodeRedisRateLimiter } from 'rolling-rate-limiter';

const url = `redis://${process.argv[2]}`;
const report = (error) => console.error(error.message);
const ioredis = new Redis(url).on('error', report);
const nodeRedis = await createClient({ url }).on('error', report).connect();

const express = (sendCommand) => (limit, seconds) => {
  const middleware = rateLimit({
    limit,
    windowMs: seconds * 1000,
    store: new RedisStore({ sendCommand }),
    keyGenerator: (request) => request.key,
    handler: (request) => request.resolve(false),
  });
  return (key) =>
    new Promise((resolve, reject) => {
      middleware({ key, resolve }, { setHeader() {} }, (error) => (error ? reject(error) : resolve(true)));
    });
};

const flexible = (Class, options) => (points, duration) => {
  const limiter = new Class({ ...options, points, duration });
  return (key) =>
    limiter.consume(key).then(
      () => true,
      (reason) => (reason instanceof Error ? Promise.reject(reason) : false),
    );
};

const rolling = (Class, client) => (maxInInterval, seconds) => {
  const limiter = new Class({ client, namespace: 'rolling:', maxInInterval, interval: seconds * 1000 });
  return async (key) => !(await limiter.limit(key));
};

// Each entry takes a limit and a window, and returns a function that decides one call of a key.
const libraries = {
  'rate-limit-redis/ioredis': express((...command) => ioredis.call(...command)),
  'rate-limit-redis/node-redis': express((...command) => nodeRedis.sendCommand(command)),
  'rate-limiter-flexible/ioredis': flexible(RateLimiterRedis, { storeClient: ioredis }),
  'rate-limiter-flexible/node-redis': flexible(RateLimiterRedis, { storeClient: nodeRedis, useRedisPackage: true }),
  'rate-limiter-flexible/non-atomic': flexible(RateLimiterRedisNonAtomic, { storeClient: ioredis }),
  'rolling-rate-limiter/ioredis': rolling(IORedisRateLimiter, ioredis),
  'rolling-rate-limiter/node-redis': rolling(NodeRedisRateLimiter, nodeRedis),
  async fastify(max, seconds) {
    const app = Fastify();
    const keyGenerator = (request) => request.headers.key;
    await app.register(fastifyRateLimit, { redis: ioredis, max, timeWindow: seconds * 1000, keyGenerator });
    app.get('/', () => '');
    return async (key) => {
      const { statusCode, body } = await app.inject({ url: '/', headers: { key } });
      if (statusCode !== 200 && statusCode !== 429) throw new Error(body);
      return statusCode === 200;
    };
  },
  nest(limit, seconds) {
    const storage = new ThrottlerStorageRedisService(ioredis);
    return async (key) => !(await storage.increment(key, seconds * 1000, limit, seconds * 1000, 'default')).isBlocked;
  },
  ratelimiter: (max, seconds) => async (id) => {
    const limiter = new Limiter({ db: ioredis, id, max, duration: seconds * 1000 });
    return (await promisify(limiter.get).call(limiter)).remaining > 0;
  },
  'async-ratelimiter'(max, seconds) {
    const limiter = new AsyncLimiter({ db: ioredis, max, duration: seconds * 1000 });
    return async (id) => (await limiter.get({ id })).remaining > 0;
  },
};

const limiters = {};
for await (const line of createInterface({ input: process.stdin })) {
  const [library, key, limit, seconds, calls] = line.split(' ');
  const admit = (limiters[[library, limit, seconds]] ??= await libraries[library](Number(limit), Number(seconds)));
  const results = Array.from({ length: Number(calls) }, () => admit(key).catch(String));
  console.log(JSON.stringify(await Promise.all(results)));
}
process.exit();
