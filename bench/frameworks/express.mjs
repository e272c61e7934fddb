// An Express application with one route, behind the limiter that BENCH_LIMITER names. See ../frameworks.go.
import { createRequire } from 'node:module';

// The competitors come in the versions that the end-to-end tests install.
const installed = createRequire(new URL('../../e2e/testdata/redis/', import.meta.url));
const fromCheckout = createRequire(new URL('../../contrib/npm/', import.meta.url));

/** @type {typeof import('express')} */
const express = fromCheckout('express');

const { BENCH_LIMITER = '', BENCH_STORE = '', BENCH_COUNT = '' } = process.env;
const HOUR_MS = 3_600_000;

/** @param {import('express').Request} request */
function apiKey(request) {
  return String(request.headers['x-api-key']);
}

/** @returns {typeof import('murmurate')} */
function murmurate() {
  return fromCheckout('murmurate');
}

async function redisLimiter() {
  /** @type {typeof import('express-rate-limit')} */
  const { rateLimit } = installed('express-rate-limit');
  /** @type {typeof import('rate-limit-redis')} */
  const { RedisStore } = installed('rate-limit-redis');
  /** @type {typeof import('redis')} */
  const { createClient } = installed('redis');

  const redis = await createClient({ url: `redis://${BENCH_STORE}` }).connect();
  return rateLimit({
    limit: Number(BENCH_COUNT),
    windowMs: HOUR_MS,
    keyGenerator: apiKey,
    store: new RedisStore({ sendCommand: (...command) => redis.sendCommand(command) }),
  });
}

const app = express();
switch (BENCH_LIMITER) {
  case 'no limiter':
    break;
  case 'bare refusal':
    app.use((_request, response) => {
      response.status(429).end();
    });
    break;
  case 'rate-limit-redis':
    app.use(await redisLimiter());
    break;
  case 'policy middleware':
    app.use(murmurate().expressMiddleware({ client: new (murmurate().Client)({ addresses: [BENCH_STORE] }) }));
    break;
  case 'one-line limit':
    app.use(murmurate().expressMiddleware({ limit: `${BENCH_COUNT}/hour`, key: apiKey }));
    break;
  default:
    throw new Error(`BENCH_LIMITER: unknown limiter "${BENCH_LIMITER}"`);
}
app.get('/search', (_request, response) => {
  response.json({ ok: true });
});
app.listen(Number(process.argv[2]), '127.0.0.1');
