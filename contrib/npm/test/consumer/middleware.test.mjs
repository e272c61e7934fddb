import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHTTP2 } from 'node:http2';
import { connect as connectTCP } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import express from 'express';
import fastify from 'fastify';
import { admissionOf, expressMiddleware, fastifyHook, fetchHandler } from 'murmurate';

import { delivered, frameworks, latch, open, send } from './frameworks.mjs';
import { connect, eventually, listen, proxy, startCluster } from './harness.mjs';

const hourly = (count, more) => ({ algorithm: 'fixed_window', rate: `${count}/h`, align: 'first', ...more });
const tokens = hourly(1000, { name: 'tokens', unit: 'tokens' });
const slots = (ttl, count = 1) => ({ name: 'slots', algorithm: 'concurrency', count, ttl });
const stops = [];
const [node] = await startCluster({ after: (stop) => stops.push(stop) }, 1, {
  policies: [
    { name: 'work', limits: [tokens, slots('1h')] },
    { name: 'pair', limits: [tokens, slots('1h', 2)] },
    { name: 'brief', limits: [tokens, slots('3s')] },
    { name: 'paced', limits: [tokens, { name: 'pace', algorithm: 'leaky_bucket', rate: '1/h', burst: 5 }] },
    { name: 'login', key: ['body:user'], limits: [hourly(1000)] },
    { name: 'keyed', key: ['header:X-Api-Key'], limits: [hourly(1000)] },
    { name: 'budget', limits: [hourly('2.50', { unit: 'usd', soft: true, notify_at: ['80%'] })] },
  ],
});

const chunk = Buffer.from('chunk');
const report = (request, count) => admissionOf(request).report({ costs: { tokens: count } });
const login = (body, type = 'application/json') => ({ method: 'POST', headers: [['Content-Type', type]], body });

/** Returns options that estimate 100 tokens for a new key, and a function that waits for the usage of its limits. */
function metered(t, policy, client = connect(t, [node])) {
  const key = randomUUID();
  const reader = connect(t, [node]);
  const reaches = (...want) =>
    eventually(`a usage of ${want}`, async () => {
      const { limits } = await reader.peek({ policy, key });
      return want.every((used, i) => limits[i].used === used);
    });
  return [{ client, policy, key: async () => key, charge: () => ({ costs: { tokens: 100 } }), settle: true }, reaches];
}

function testFramework(serve) {
  test('renews the lease during a stream, and settles at its end', async (t) => {
    const [options, reaches] = metered(t, 'brief');
    const renew = t.mock.method(options.client, 'renew');
    const finish = latch();
    const app = await serve(t, [options], async function* (request) {
      report(request, 3);
      yield chunk;
      await finish;
      report(request, 7);
      yield Buffer.from(` lost: ${admissionOf(request).lost.aborted}`);
    });
    const response = send(app);
    await eventually('the first lifetime to pass', () => renew.mock.callCount() > 3);
    assert.equal((await send(app)).status, 429);
    finish.open();
    assert.equal((await response).body, 'chunk lost: false');
    await reaches(7, 0);
  });

  test('begins the release before the response is sent', async (t) => {
    const [options, reaches] = metered(t, 'work');
    const app = await serve(t, [options], () => 'ok');
    let sent = false;
    let sentFirst;
    app.server.prependListener('request', (_, response) => response.on('finish', () => (sent = true)));
    const release = options.client.release.bind(options.client);
    options.client.release = async (lease) => {
      await nextTurn();
      sentFirst = sent;
      return release(lease);
    };
    await send(app);
    await reaches(100, 0);
    assert.equal(sentFirst, false);
  });

  test('settles and releases if the handler throws', async (t) => {
    const [options, reaches] = metered(t, 'work');
    const app = await serve(t, [options], (request) => {
      report(request, 7);
      throw new Error('expected');
    });
    assert.equal((await send(app)).status, 500);
    await reaches(7, 0);
  });

  for (const failure of ['the caller aborts', 'the stream fails']) {
    test(`settles and releases if ${failure}`, async (t) => {
      const [options, reaches] = metered(t, 'work');
      const fail = latch();
      const app = await serve(t, [options], async function* (request) {
        report(request, 7);
        yield chunk;
        throw await fail;
      });
      const [response] = await once(open(app), 'response');
      if (failure === 'the caller aborts') response.destroy();
      else fail.open(new Error('expected'));
      await reaches(7, 0);
    });
  }

  for (const kept of [false, true]) {
    test(`charges work that outlives its caller, ${kept ? 'with' : 'without'} waitUntil`, async (t) => {
      const [options, reaches] = metered(t, 'work');
      const [entered, finish] = [latch(), latch()];
      const app = await serve(t, [options], async (request) => {
        entered.open({ left: request.signal ? once(request.signal, 'abort') : once(request.socket, 'close') });
        if (kept) report(request, 3);
        await (kept ? admissionOf(request).waitUntil(finish) : finish);
        report(request, 7);
        return 'ok';
      });
      const request = open(app);
      const { left } = await entered;
      request.destroy();
      await left;
      await delivered(options.client);
      if (kept) await reaches(100, 1);
      finish.open();
      await reaches(7, 0);
    });
  }

  test('refunds a caller that leaves during its delay', async (t) => {
    const [options, reaches] = metered(t, 'paced');
    const handler = t.mock.fn(() => 'ok');
    const app = await serve(t, [options], handler);
    await send(app);
    const request = open(app);
    await reaches(200);
    request.destroy();
    await reaches(100);
    assert.equal(handler.mock.callCount(), 1);
  });

  test('leaves the whole body for the handler', async (t) => {
    const app = await serve(t, [{ client: connect(t, [node]), policy: 'login' }], (_, body) => body);
    for (const size of [0, 1, 65_535, 65_536, 65_537, 500_000]) {
      const body = '0123456'.repeat(size).slice(0, size);
      assert.ok((await send(app, login(body))).body === body, `${size} bytes`);
    }
  });

  test('nests', async (t) => {
    const [outer, reaches] = metered(t, 'work');
    const { client } = outer;
    const layers = [outer, { client, policy: 'keyed' }, { client, policy: 'absent', skip: () => true }];
    const { headers } = await send(await serve(t, layers, (request) => (report(request, 7), 'ok')));
    assert.deepEqual(headers.ratelimit.match(/".*?"/g).sort(), ['"keyed"', '"slots"', '"tokens"']);
    assert.match(headers['ratelimit-limit'], /^\d+$/);
    await reaches(7, 0);
  });
}

describe('middleware', { concurrency: 4 }, () => {
  after(() => Promise.all(stops.map((stop) => stop())));

  for (const [name, serve] of Object.entries(frameworks)) describe(name, () => testFramework(serve));

  test('finds a key in a body before and after its parser', async (t) => {
    const limit = expressMiddleware({ client: connect(t, [node]), policy: 'login' });
    const app = await listen(
      t,
      express().use(limit, express.json(), express.urlencoded(), limit, (req, res) => res.send(req.body.user)),
    );
    await send(app, login('{"user":"zoë"}'));
    const { headers, body } = await send(app, login('user=zo%C3%AB', 'application/x-www-form-urlencoded'));
    assert.deepEqual([headers['ratelimit-remaining'], body], ['998', 'zoë']);
  });

  test("works with Fastify's HTTP/2 and inject", async (t) => {
    const [options, reaches] = metered(t, 'pair');
    const app = fastify({ http2: true })
      .addHook('onRequest', fastifyHook({ client: options.client, policy: 'login' }))
      .post('/', { preHandler: fastifyHook(options) }, async (request) => (report(request, 7), request.body.user));
    const session = connectHTTP2(await app.listen({ host: '127.0.0.1', port: 0 }));
    t.after(() => (session.destroy(), app.close()));
    assert.equal(
      await text(session.request({ ':method': 'POST', 'content-type': 'application/json' }).end('{"user":"h2"}')),
      'h2',
    );
    const { headers } = await app.inject({ method: 'POST', url: '/', body: { user: 'h2' } });
    assert.match(String(headers.ratelimit), /"login";r=998/);
    await reaches(14, 0);
  });

  test('releases pipelined requests whose connection ends', async (t) => {
    const [options, reaches] = metered(t, 'pair');
    const handler = t.mock.fn(latch);
    const { address } = await frameworks.express(t, [options], handler);
    const socket = connectTCP(address.split(':')[1], '127.0.0.1');
    socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(2));
    await eventually('both handlers', () => handler.mock.callCount() === 2);
    socket.destroy();
    await reaches(200, 0);
  });

  test('sends only the values that a policy reads, and remembers which', async (t) => {
    const client = connect(t, [node]);
    const admit = t.mock.method(client, 'admit');
    const handler = fetchHandler(() => Response.redirect('http://127.0.0.1/'), { client, policy: 'keyed' });
    const request = () => new Request('http://127.0.0.1/?secret', { headers: { 'x-api-key': 'k', cookie: 'secret' } });
    await handler(request());
    assert.equal((await handler(request())).headers.get('ratelimit-remaining'), '998');
    assert.equal(admit.mock.callCount(), 3);
    assert.doesNotMatch(JSON.stringify(admit.mock.calls.map((call) => call.arguments)), /secret/);
  });

  test('charges once if an answer is lost, and repeats a settlement until close', async (t) => {
    const failures = { '/v1/admit': 1, '/v1/release': 2, '/v1/settle': 3 };
    const lossy = await proxy(t, node, (response, status, body) =>
      response.req.method === 'POST' && failures[response.req.url]-- > 0
        ? response.destroy()
        : response.writeHead(status).end(body),
    );
    const [options, reaches] = metered(t, 'work', connect(t, [lossy, lossy]));
    await fetchHandler((request) => (report(request, 7), new Response()), options)(new Request('http://127.0.0.1/'));
    await options.client.close();
    assert.deepEqual(failures, { '/v1/admit': -1, '/v1/release': -1, '/v1/settle': -1 });
    await reaches(7, 0);
  });

  for (const [failureMode, status, ...usage] of [
    ['deny', 503, 0, 0],
    ['allow', 200, 100, 1],
  ]) {
    test(`refunds an unanswered check only if it refuses the request: ${failureMode}`, async (t) => {
      let losses = 2;
      const lossy = await proxy(t, node, (response, code, body) =>
        response.req.method === 'POST' && losses-- > 0 ? response.writeHead(504).end() : response.writeHead(code).end(body),
      );
      const [options, reaches] = metered(t, 'work', connect(t, [lossy], { failureMode }));
      const response = await fetchHandler(() => new Response(), options)(new Request('http://127.0.0.1/'));
      assert.equal(response.status, status);
      await options.client.close();
      await reaches(...usage);
    });
  }

  test('passes over an address that lacks the route', async (t) => {
    const client = connect(t, [{ address: `${node.address}/wrong` }, node]);
    const app = await frameworks.express(t, [{ client, policy: 'keyed' }], () => 'ok');
    for (let i = 0; i < 2; i++) assert.equal((await send(app)).headers['ratelimit-limit'], '1000');
  });

  test('explains misuse', async (t) => {
    const client = connect(t, [node]);
    assert.throws(() => expressMiddleware({ client: {} }), /client: expected a Client/);
    assert.throws(() => fastifyHook({ client, polcy: 'a' }), /unknown option polcy/);
    assert.throws(() => expressMiddleware({ client, key: 'a' }), /key: expected a function/);
    assert.throws(() => admissionOf({}), /add the middleware/);
    const reporting = (settle, charge) =>
      fetchHandler((r) => admissionOf(r).report(charge), { client, policy: 'keyed', settle })(
        new Request('http://127.0.0.1/'),
      );
    await assert.rejects(reporting(false, { cost: 1 }), /settle: true/);
    for (const charge of [
      3,
      { tokens: 3 },
      { cost: -1 },
      { costs: { a: 1.5 } },
      { cost: 1, costs: {} },
      { amounts: { usd: -0.1 } },
    ]) {
      await assert.rejects(reporting(true, charge), /expected whole costs/);
    }
  });

  test('the client charges amounts and pauses keys', async (t) => {
    const client = connect(t, [node]);
    const { receipt } = await client.check({ policy: 'budget', key: 'k', amounts: { usd: '0.25' }, receipt: true });
    const [{ soft, crossed, money }] = (await client.settle({ receipt, amounts: { usd: '2.500001' } })).limits;
    assert.deepEqual([soft, crossed, money.excess], [true, [80], '0.000001']);
    await client.pause({ policy: 'keyed', key: 'paused', for_ms: 600_000 });
    assert.equal((await client.check({ policy: 'keyed', key: 'paused' })).allowed, false);
    await assert.rejects(client.pause({ policy: 'absent', key: 'k', for_ms: 1 }), { name: 'RefusedError' });
  });
});
