// The options limit and name: which requests share a counter, judged by the responses.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, describe, test } from 'node:test';

import express5 from 'express';
import express4 from 'express-4';
import fastify from 'fastify';
import { expressMiddleware, fastifyHook, fetchHandler, limitUpgrades, startNode } from 'murmurate';
import { WebSocket, WebSocketServer } from 'ws';

import { frameworks, header, send } from './frameworks.mjs';
import { connect, listen } from './harness.mjs';

const node = await startNode();
after(node.close);

const COUNT = 50;
const limit = `${COUNT}/h`;
const byUser = (request) => header(request, 'x-user');

/** Sends a request such as "POST /a" or "/a", and returns the usage of each limit that it met, such as "2,1". */
async function usage(server, line) {
  const [target, method = 'GET'] = line.split(' ').reverse();
  const { headers } = await send(server, { method, target });
  const remaining = [...(headers.ratelimit ?? '').matchAll(/;\s*r=(\d+)/g)];
  return remaining.map(([, left]) => COUNT - left).join();
}

/**
 * Each group lists requests that share a counter, which no other group has. They alternate between
 * two instances, unless the instances would differ because this one process has created both.
 */
async function assertCounters(t, build, groups, instances = 2) {
  await node.reset();
  const servers = [];
  while (servers.length < instances) servers.push(await listen(t, await build()));
  for (const group of groups) {
    for (const [i, line] of [...group, group[0]].entries()) {
      assert.equal(await usage(servers[i % instances], line), String(i + 1), line);
    }
  }
}

/** Each step is a request and the usage that it must report. */
async function assertUsage(t, app, steps) {
  await node.reset();
  const server = await listen(t, app);
  for (const [line, expected] of steps) assert.equal(await usage(server, line), expected, line);
}

for (const [name, serve] of Object.entries(frameworks)) {
  test(`${name} admits the count for each key, and no more`, async (t) => {
    await node.reset();
    const app = await serve(t, [{ limit: '5/min', key: byUser }], () => 'ok');
    const as = (user) => send(app, { headers: [['x-user', user]] });
    const responses = await Promise.all(Array(8).fill('ann').map(as));
    assert.deepEqual(responses.map(({ status }) => status).sort(), [200, 200, 200, 200, 200, 429, 429, 429]);
    assert.ok((await as('ann')).headers['retry-after'] > 0);
    const other = await as('bob');
    assert.equal(other.status, 200);
    assert.doesNotMatch(JSON.stringify(other.headers), /mjs/);
  });

  test(`${name} charges each of several stacked limits once`, async (t) => {
    await node.reset();
    const skip = (request) => request.url.endsWith('/skip');
    const layers = [{ limit, skip }, { limit }, { limit, key: byUser }, { limit: `${COUNT}/day` }];
    const app = await serve(t, layers, () => 'ok');
    assert.equal(await usage(app, '/skip'), '1,1,1');
    assert.deepEqual((await usage(app, '/')).split(',').sort(), ['1', '2', '2', '2']);
  });
}

test('a name shares a counter between frameworks', async (t) => {
  const seen = [];
  for (const serve of Object.values(frameworks)) {
    seen.push(await usage(await serve(t, [{ limit, name: 'sign in ✓' }], () => 'ok'), '/'));
  }
  assert.deepEqual(seen, ['1', '2', '3']);
});

for (const [version, express] of Object.entries({ 'Express 5': express5, 'Express 4': express4 })) {
  const ok = (req, res) => res.end();
  const pass = (req, res, next) => next();
  const { Router } = express;
  const create = () => expressMiddleware({ limit });

  /** `limited` returns the middleware. */
  const layouts = {
    routes: {
      build: (app, limited) => app.get('/a', limited(), ok).post('/a', limited(), ok).get('/u/:id', limited(), ok),
      groups: [['/a', '/A/', 'HEAD /a', '/a?b'], ['POST /a'], ['/u/1', '/u/2']],
    },
    'routes for all methods': {
      build: (app, limited) => app.all('/a', limited(), ok).use(Router().all('/b', limited(), ok)),
      groups: [['/a', 'PURGE /a', 'HEAD /a'], ['/b', 'PURGE /b']],
    },
    'methods of one route': {
      build: (app, limited) => app.route('/a').get(limited(), ok).put(limited(), ok),
      groups: [['/a', 'HEAD /a'], ['PUT /a']],
    },
    'lists and regular expressions': {
      build: (app, limited) => app.get(['/a', '/b'], limited(), ok).use(['/c', '/d'], limited()).use(/^\/v\d+$/, limited()),
      groups: [['/a', '/b'], ['/c', '/d/x'], ['/v1', '/v2']],
    },
    'routers that each have /': {
      build(app, limited) {
        for (const prefix of ['/a', '/b', '/t/:tenant']) app.use(prefix, Router().get('/', limited(), ok));
      },
      groups: [['/a', '/A/'], ['/b'], ['/t/a', '/T/b', '/t/%2F']],
    },
    'one router on two prefixes': {
      build(app, limited) {
        const router = Router().use('/:tenant', Router().get('/x', limited(), ok));
        app.use('/v1', router).use('/v2', router);
      },
      groups: [['/v1/a/x', '/V1/v2/x'], ['/v2/a/x', '/V2/v1/x/', 'http://host/v2/b/x']],
    },
    'use on prefixes': {
      build: (app, limited) => app.use('/a', limited()).use('/b/:id', limited()).use('/c', Router().use(limited())),
      groups: [['/a', '/A/x', 'POST /a/y'], ['/b/1', '/b/2/x', '/b/3//x'], ['/c/x', '/c//y']],
    },
    'use after routes that pass a request on': {
      build: (app, limited) => app.get('/a', pass).post('/b', limited(), ok).use(limited()),
      groups: [['/a', 'HEAD /b', '/c'], ['POST /b']],
    },
    'mounted applications': {
      build(app, limited) {
        for (const prefix of ['/a', '/t/:tenant']) app.use(prefix, express().get('/', limited(), ok));
      },
      groups: [['/a', '/A'], ['/t/1', '/t/2']],
    },
    'prefixes within a mounted application': {
      build: (app, limited) => app.use('/:tenant', express().use('/a', limited()).use('/b', limited())),
      groups: [['/1/a', '/b/a'], ['/1/b', '/a/B/a']],
      instances: 1,
    },
    'routes that call the middleware themselves': {
      build(app, limited) {
        for (const prefix of ['/a', '/b']) {
          const inner = limited();
          app.use(prefix, Router().get('/:id', (req, res, next) => inner(req, res, next), ok));
        }
      },
      groups: [['/a/1', '/A/2', 'HEAD /a/3'], ['/b/1']],
      instances: 1,
    },
  };

  describe(version, () => {
    for (const [name, { build, groups, instances }] of Object.entries(layouts)) {
      test(`${name}, with a middleware for each and with one for all`, async (t) => {
        const shared = create();
        for (const limited of [create, () => shared]) {
          const instance = () => {
            const app = express();
            build(app, limited);
            return app.use(ok);
          };
          await assertCounters(t, instance, groups, instances);
        }
      });
    }

    test('middleware in places that Express hides', (t) => {
      const hide = (inner) => (req, res, next) => inner(req, res, (error) => next(error));
      const app = express().post('/a/post', ok);
      for (const prefix of ['/a', '/b']) app.use(prefix, hide(create()));
      for (const prefix of ['/c', '/d']) app.use(prefix, hide(Router().get('/', create(), ok)));
      for (const prefix of ['/e', '/f']) app.use(Router().use(prefix, express().get('/', create(), ok)));
      app.get('/g', (req, res, next) => create()(req, res, next));
      const groups = [['/a', '/A/x', 'HEAD /a/post'], ['/b'], ['/c', '/C'], ['/d'], ['/e', '/E'], ['/f'], ['/g']];
      return assertCounters(t, () => app.use(ok), groups, 1);
    });

    test('one middleware on the application and a route', (t) => {
      const shared = create();
      const app = express().use(shared).get('/a', shared, ok).use(ok);
      return assertUsage(t, app, [['/b', '1'], ['/a', '2,1'], ['/a', '3,2']]);
    });

    test('routers that are mounted while serving, in any order', async (t) => {
      await node.reset();
      const seen = [];
      for (const prefixes of [['/a', '/b'], ['/b', '/a']]) {
        const app = express();
        const server = await listen(t, app);
        for (const prefix of prefixes) {
          app.use(prefix, Router().get('/', create(), ok));
          seen.push(await usage(server, prefix));
        }
        seen.push(await usage(server, '/a'));
      }
      assert.deepEqual(seen, ['1', '1', '2', '2', '3', '4']);
    });

    test('a pattern that is longer than a name may be', (t) => {
      const paths = ['a', 'b'].map((end) => `/${'x'.repeat(1100)}${end}`);
      const build = () => express().get(paths[0], create(), ok).get(paths[1], create(), ok);
      return assertCounters(t, build, paths.map((path) => [path]));
    });
  });
}

describe('Fastify', () => {
  const ok = async () => 'ok';
  const create = () => fastifyHook({ limit });

  const layouts = {
    routes: {
      build(app, limited) {
        app.get('/a', { onRequest: limited() }, ok);
        app.delete('/a', { preHandler: limited() }, ok);
        app.route({ method: ['DELETE', 'GET'], url: '/u/:id', onRequest: limited(), handler: ok });
        app.setNotFoundHandler({ preHandler: limited() }, ok);
      },
      groups: [['/a', '/%61', 'HEAD /a'], ['DELETE /a'], ['/u/1', 'DELETE /u/2', 'HEAD /u/3'], ['/x', 'DELETE /y']],
    },
    'plugins that each have /': {
      build(app, limited) {
        const plugin = async (scope) => void scope.get('/', { onRequest: limited() }, ok);
        for (const prefix of ['/a', '/t/:tenant']) app.register(plugin, { prefix });
      },
      groups: [['/a', '/a/', 'HEAD /a', 'HEAD /a/'], ['/t/1', '/t/2/']],
    },
    'a hook of the application': {
      build(app, limited) {
        app.register(async (scope) => void scope.get('/b', ok), { prefix: '/p' });
        app.addHook('onRequest', limited()).get('/a', ok);
      },
      groups: [['/a', '/p/b', '/missing', 'PURGE /a']],
    },
    'hooks of plugins': {
      build(app, limited) {
        const plugin = async (scope, { path }) => {
          scope.addHook('preHandler', limited()).get(path, ok);
          scope.register(async (inner) => void inner.get('/inner', ok), { prefix: path });
        };
        app.register(plugin, { path: '/a' }).register(plugin, { path: '/b' }).register(plugin, { path: '/a', prefix: '/p' });
      },
      groups: [['/a', '/a/inner'], ['/b/inner', '/b'], ['/p/a', '/p/a/inner']],
    },
  };

  for (const [name, { build, groups }] of Object.entries(layouts)) {
    test(`${name}, with a hook for each and with one for all`, async (t) => {
      const shared = create();
      for (const limited of [create, () => shared]) {
        const instance = async () => {
          const app = fastify();
          build(app, limited);
          await app.ready();
          return app.routing;
        };
        await assertCounters(t, instance, groups);
      }
    });
  }

  test('one hook on the application, a plugin and a route', async (t) => {
    const shared = create();
    const app = fastify().addHook('onRequest', shared).get('/a', ok);
    app.register(async (scope) => {
      scope.addHook('onRequest', shared).get('/b', ok).get('/c', { onRequest: [shared, create()] }, ok);
    });
    await app.ready();
    await assertUsage(t, app.routing, [['/a', '1'], ['/b', '2,1'], ['/c', '3,2,1,1']]);
  });

  test('a hook that the application calls itself has one counter', async (t) => {
    const inner = create();
    const app = fastify().addHook('onRequest', (request, reply, done) => inner(request, reply, done));
    await app.get('/a', ok).get('/b', ok).ready();
    await assertUsage(t, app.routing, [['/a', '1'], ['/b', '2']]);
  });
});

describe('fetchHandler', () => {
  const create = () => fetchHandler(() => new Response(), { limit: '1/h', key: () => 'ann' });
  const status = async (handler, path = '/') => (await handler(new Request(`http://app.test${path}`))).status;

  test('handlers from one loop have their own counters, whatever the path', async () => {
    const [first, second] = [1, 2].map(create);
    assert.deepEqual([await status(first), await status(second), await status(first, '/other')], [200, 200, 429]);
  });

  test('a handler that is wrapped for each request keeps its counter', async () => {
    for (const expected of [200, 429, 429]) assert.equal(await status(create()), expected);
  });

  test('warns if it cannot tell callers apart', (t) => {
    const log = t.mock.method(console, 'error', () => undefined);
    fetchHandler(() => new Response(), { limit });
    assert.match(log.mock.calls[0].arguments[0], /give it key, ip or peer/);
  });
});

test('limitUpgrades has one counter for all paths, apart from that of requests', async (t) => {
  await node.reset();
  const app = await listen(t, express5().use(expressMiddleware({ limit: '1/h' }), (req, res) => res.end()));
  new WebSocketServer({ server: app.server }).on('connection', (socket) => socket.close());
  limitUpgrades(app.server, { limit: '1/h' });
  assert.equal((await send(app)).status, 200);
  await once(new WebSocket(`ws://${app.address}/a`), 'open');
  await assert.rejects(once(new WebSocket(`ws://${app.address}/b`), 'open'), /429/);
});

test('rates are checked when the middleware is created, as a node checks them', async () => {
  const { valid, invalid } = JSON.parse(readFileSync('rates.json', 'utf8'));
  for (const rate of invalid) assert.throws(() => expressMiddleware({ limit: rate }), /^TypeError: limit: /, rate);
  for (const rate of Object.keys(valid)) {
    const handler = fetchHandler(() => new Response(), { limit: rate, key: () => rate });
    const response = await handler(new Request('http://app.test/'));
    assert.ok(response.headers.has('ratelimit'), `${rate}: ${await response.text()}`);
  }
});

test('wrong options say what to change', async (t) => {
  const { server } = await listen(t);
  const factories = [expressMiddleware, fastifyHook, (o) => fetchHandler(() => {}, o), (o) => limitUpgrades(server, o)];
  const cases = [
    [{ windowMs: 60_000, limit: 100 }, /needs a period: write '100\/min'/],
    [{ max: 100 }, /limit: '100\/15min'/],
    [{ limit, keyGenerator: byUser }, /use key/],
    [{ limit: [] }, /such as '5\/min'/],
    [{ limit: null }, /such as '5\/min'/],
    [{ limit: '5/min;9/60s' }, /keep one of them/],
    [{ limit, policy: 'api' }, /a middleware for each/],
    [{ name: 'login' }, /needs a limit/],
    [{ limit, name: '' }, /1 to 1024 bytes/],
    [{ limit, name: 'é'.repeat(513) }, /1 to 1024 bytes/],
    ['5/min', /as in \{ limit: '5\/min' \}/],
  ];
  for (const create of factories) {
    for (const [options, message] of cases) assert.throws(() => create(options), message);
  }
});

test('a node that refuses the rate gives 500, and the log says what to change', async (t) => {
  const log = t.mock.method(console, 'error', () => undefined);
  const detail = 'rate: needs inline limits, which are disabled: set http.inline_limits to true';
  const problem = JSON.stringify({ status: 400, field: 'rate', detail });
  const refuser = await listen(t, (request, response) => response.writeHead(400).end(problem));
  const app = await frameworks.express(t, [{ limit: '50k/day', client: connect(t, [refuser]) }], () => 'ok');
  assert.equal((await send(app)).status, 500);
  assert.match(log.mock.calls.at(-1).arguments[0], /set http.inline_limits/);
});

test('adding a rate with a longer period keeps the counter', async (t) => {
  await node.reset();
  const statuses = [];
  for (const rates of ['2/h', '9/day;2/h', '2/h;9/day']) {
    const app = express5().get('/', expressMiddleware({ limit: rates }), (req, res) => res.end());
    const response = await send(await listen(t, app));
    statuses.push(response.status);
  }
  assert.deepEqual(statuses, [200, 200, 429]);
});

test('a limit from an unset variable fails at start', () => {
  assert.throws(() => expressMiddleware({ limit: undefined }), /limit: undefined is not a rate/);
});

test('a number is the same key as its text', async () => {
  const handler = fetchHandler(() => new Response(), { limit: '1/h', name: 'numbers', key: (_, id) => id });
  const statuses = [];
  for (const id of [0, 42, '42']) statuses.push((await handler(new Request('http://127.0.0.1/'), id)).status);
  assert.deepEqual(statuses, [200, 200, 429]);
});

test('middleware that is mounted without being called says so', () => {
  const request = { method: 'GET', headers: {}, client: {} };
  assert.throws(() => expressMiddleware(request), /got a request: call the function/);
});
