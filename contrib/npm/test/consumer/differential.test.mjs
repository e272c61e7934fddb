// Whenever a handler runs, its policies have been charged once, with the values that the handler saw.
// With the option limit, the one counter of its route and that of the application have been charged once.
// SPELLINGS sets the number of requests for each application, and SPELLING_SEED chooses others.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';

import formbody from '@fastify/formbody';
import express5 from 'express';
import express4 from 'express-4';
import fastify from 'fastify';
import multer from 'multer';
import { expressMiddleware, fastifyHook } from 'murmurate';

import { hourly, startCounting } from './counters.mjs';
import { listen } from './harness.mjs';
import { Spellings } from './spellings.mjs';

const COUNT = Number(process.env.SPELLINGS ?? 100);
const SEED = process.env.SPELLING_SEED ?? '1';

const SOURCES = { key: 'header:x-api-key', account: 'header:x-account', team: 'query:team' };
const match = { path: ['/api/token', '/api/t/*/token'], method: ['POST'], host: 'app.test' };
const policies = [
  { name: 'total', match, key: ['global'] },
  ...Object.entries(SOURCES).map(([name, source]) => ({ name, match, key: [source], require_key: true })),
  // A soft limit refuses an ambiguous key but not an absent one, so a field that the node overlooks shows as a fault.
  { name: 'user', match, key: ['body:user'], limits: [hourly(1000, { soft: true })] },
  { name: 'tenant', match: { path: '/api/t/{tenant}/token' }, key: ['path:tenant'], require_key: true },
];

/** @type {(url: string) => string} */
const rewrite = (url) => url.replace(/^\/old\//, '/api/');

/** Stands for authentication, which replaces what the caller has sent. */
const accountOf = (request) => `of-${request.headers['x-api-key']}`;

/** `places` says where the middleware is: on the application before the parsers, on the route after them, or both. */
function expressApp(express, places, options, record) {
  const at = (place) => (places.includes(place) ? [expressMiddleware(options)] : []);
  const prepare = (req, res, next) => {
    req.url = rewrite(req.url);
    req.headers['x-account'] = accountOf(req);
    next();
  };
  const handler = (req, res) => res.send(record(req, res));
  const router = express.Router();
  if (options.limit) {
    // One route on two mounts is the case in which the choice of the counter depends on the path.
    const tokens = express.Router({ mergeParams: true }).post('/token', at('route'), handler);
    router.use(tokens).use('/t/:tenant', tokens);
  } else {
    router.post(['/token', '/t/:tenant/token'], at('route'), handler);
  }
  return express()
    .set('env', 'test')
    .use(prepare, at('application'), express.json(), express.urlencoded({ extended: true }), multer().any())
    .use('/api', router);
}

async function fastifyApp(routerOptions, places, options, record) {
  const app = fastify({ routerOptions, rewriteUrl: (request) => rewrite(request.url) }).register(formbody);
  app.addHook('onRequest', async (request) => {
    request.headers = { 'x-account': accountOf(request) };
  });
  if (places.includes('application')) app.addHook('onRequest', fastifyHook(options));
  const preHandler = places.includes('route') ? [fastifyHook(options)] : [];
  const routes = async (api) => {
    for (const path of ['/token', '/t/:tenant/token']) api.post(path, { preHandler }, record);
  };
  await app.register(routes, { prefix: '/api' }).ready();
  return (request, response) => app.server.emit('request', request, response);
}

const lenient = { caseSensitive: false, ignoreTrailingSlash: true, ignoreDuplicateSlashes: true, useSemicolonDelimiter: true };
const applications = {
  'Express 5': (...args) => expressApp(express5, ...args),
  'Express 4': (...args) => expressApp(express4, ...args),
  Fastify: (...args) => fastifyApp({}, ...args),
  'Fastify with a lenient router': (...args) => fastifyApp(lenient, ...args),
};

/** @type {(port: number, bytes: Buffer) => Promise<void>} */
function exchange(port, bytes) {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => undefined); // a server that refuses early resets the connection
    socket.on('close', resolve).resume().write(bytes);
  });
}

/** @type {(bytes: Buffer) => string} */
function show(bytes) {
  const text = bytes.toString('latin1').replace(/(x\0?|&)\1{99,}/g, (run, unit) => `<${run.length} bytes of ${unit}>`);
  return JSON.stringify(text);
}

async function compare(t, build, places) {
  const { client, used } = await startCounting(t, policies);
  let seen;
  const record = ({ headers, query, body, params }) => {
    seen = { key: headers['x-api-key'], account: headers['x-account'], team: query.team, user: body?.user, ...params };
    return 'ok';
  };
  const { server } = await listen(t, await build(places, { client }, record));
  const spellings = new Spellings(`${SEED}/${t.name}`);
  const faults = [];
  let handled = 0;
  for (let id = 0; id < COUNT; id++) {
    const request = spellings.request(id);
    const before = await used('total');
    seen = undefined;
    await exchange(server.address().port, request);
    if (!seen) continue;
    handled++;

    const charges = { total: (await used('total')) - before };
    for (const [policy, value] of Object.entries(seen)) {
      // An application refuses a login whose values are not text.
      if (typeof value !== 'string' || value === '') continue;
      // In the key of a path's segment, these characters stay escaped.
      const key = policy === 'tenant' ? value.replace(/[%/]/g, encodeURIComponent) : value;
      const usage = await used(policy, key);
      // Tenants such as ".." come again in later requests, so only the total shows a second charge for them.
      charges[policy] = value.includes(String(id)) ? usage : Math.min(usage, 1);
    }
    const isChargedOnce = Object.values(charges).every((count) => count === 1);
    if (!isChargedOnce) faults.push(`charged ${JSON.stringify(charges)} for ${JSON.stringify(seen)}: ${show(request)}`);
  }
  t.diagnostic(`${handled} of ${COUNT} requests reached the handler`);
  assert.equal(faults.length, 0, `seed ${SEED}:\n${faults.join('\n')}`);
  assert.ok(handled >= COUNT / 6, `only ${handled} of ${COUNT} requests reached the handler`);
}

async function compareLimits(t, build) {
  const { client } = await startCounting(t, []);
  const count = 10_000;
  let seen;
  const record = ({ params }, response) => {
    const remaining = [...String(response.getHeader('ratelimit')).matchAll(/;\s*r=(\d+)/g)];
    seen = { route: 'tenant' in params ? 'tenant' : 'plain', used: remaining.map(([, left]) => count - left) };
    return 'ok';
  };
  // The application's limit also counts requests that reach no handler.
  const arrived = new Set();
  const skip = (request) => void arrived.add(request);
  const { server } = await listen(t, await build(['application', 'route'], { client, limit: `${count}/h`, skip }, record));
  const spellings = new Spellings(`${SEED}/${t.name}`);
  const handled = { plain: 0, tenant: 0 };
  for (let id = 0; id < COUNT; id++) {
    const request = spellings.request(id);
    seen = undefined;
    await exchange(server.address().port, request);
    if (!seen) continue;
    handled[seen.route]++;
    assert.deepEqual(seen.used, [arrived.size, handled[seen.route]], `seed ${SEED}: ${show(request)}`);
  }
  t.diagnostic(`${JSON.stringify(handled)} of ${COUNT} requests reached the handlers`);
  assert.ok(Math.min(handled.plain, handled.tenant) >= COUNT / 20, `too few were handled: ${JSON.stringify(handled)}`);
}

for (const [name, build] of Object.entries(applications)) {
  test(`${name}, with the option limit`, (t) => compareLimits(t, build));
  for (const places of [['application'], ['route'], ['application', 'route']]) {
    test(`${name}, with middleware on the ${places.join(' and the ')}`, (t) => compare(t, build, places));
  }
}
