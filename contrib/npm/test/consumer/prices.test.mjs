// A caller cannot choose its price, whatever its body is, and a report settles what it can.
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { deflateSync, gzipSync, inflateSync } from 'node:zlib';

import express from 'express';
import express4 from 'express-4';
import fastify from 'fastify';
import { admissionOf, expressMiddleware, fastifyHook, fetchHandler } from 'murmurate';

import { hourly, startCounting } from './counters.mjs';
import { delivered, latch, send } from './frameworks.mjs';
import { connect, listen, proxy, startCluster, times } from './harness.mjs';

const MIB = 1 << 20;
const JSON_TYPE = 'application/json';
const FORM = 'application/x-www-form-urlencoded';
const MULTIPART = 'multipart/form-data; boundary=b';
const LONG = 'secret'.repeat(20_000);

/** The prices of a token, in millionths of a dollar. */
const SMALL = 1;
const LARGE = 30;

/** Starts a node that prices by a field. `spent` returns the millionths charged since it was last called. */
async function startPricing(t, field = 'model') {
  const sets = [
    { name: 'small', costs: { input: SMALL, output: SMALL } },
    { name: 'large', costs: { input: LARGE, output: LARGE } },
  ];
  const prices = { by: `body:${field}`, per: '1M', default: 'small', sets };
  const { client, used } = await startCounting(t, [{ name: 'llm', key: ['global'], limits: [hourly(1, { unit: 'usd' })], prices }]);
  let total = 0;
  const spent = async () => {
    await delivered(client);
    const before = total;
    total = await used('llm');
    return total - before;
  };
  return { options: { client, charge: () => ({ costs: { input: 1, output: 0 } }) }, spent };
}

/** @type {(body: BodyInit, type?: string) => Request} */
const post = (body, type = JSON_TYPE) =>
  new Request('http://127.0.0.1/', { method: 'POST', headers: { 'content-type': type }, body, duplex: 'half' });

/** @type {(bytes: number) => string} */
const prompt = (bytes) => `${'{"prompt":"'.padEnd(bytes - 18, 'x')}","model":"large"}`;

/** @type {(...parts: [parameters: string, value: string][]) => string} */
const multipart = (...parts) =>
  `${parts.map(([name, value]) => `--b\r\nContent-Disposition: form-data; ${name}\r\n\r\n${value}\r\n`).join('')}--b--\r\n`;

const applications = {
  express: (options) =>
    express().use(expressMiddleware(options), express.json({ limit: '40mb' }), (req, res) => res.send(req.body.model)),
  'express after its parser': (options) =>
    express().use(express.json({ limit: '40mb' }), expressMiddleware(options), (req, res) => res.send(req.body.model)),
  async fastify(options) {
    const app = fastify({ bodyLimit: 40 * MIB }).addHook('onRequest', fastifyHook(options));
    await app.post('/', (request) => request.body.model).ready();
    return app.routing;
  },
};

for (const [name, build] of Object.entries(applications)) {
  test(`${name} finds the model at the end of 32 MiB`, async (t) => {
    const { options, spent } = await startPricing(t);
    const app = await listen(t, await build(options));
    for (const chunked of [true, false]) {
      for (const size of [32 * MIB, 32 * MIB + 1, 65_537]) {
        const headers = [['Content-Type', JSON_TYPE], chunked ? [] : ['Content-Length', String(size)]];
        const { status, body } = await send(app, { method: 'POST', headers, body: prompt(size) });
        const isReadable = size <= 32 * MIB || name.includes('after its parser');
        assert.deepEqual([status, await spent()], isReadable ? [200, LARGE] : [400, 0], `${size} bytes`);
        assert.match(body, isReadable ? /^large$/ : /larger than 32 MiB/);
      }
    }
  });
}

const file = ['name="file"; filename="a.wav"', LONG];
const REFUSED = 0;
const longBodies = {
  model: [
    [LARGE, JSON_TYPE, `\ufeff {"a":[{"model":"small"},"]\\\\","${LONG}"], "\\u006dodel" : "large"}\n`],
    [LARGE, JSON_TYPE, `{"a":${'['.repeat(100_000)}${']'.repeat(100_000)},"model":"large"}`],
    [SMALL, JSON_TYPE, `{"a":"${LONG}"}`],
    [REFUSED, JSON_TYPE, `{"model":"small","a":"${LONG}","model":"large"}`],
    [REFUSED, JSON_TYPE, `{"model":"large","a":"${LONG}","Model":"small"}`],
    [REFUSED, JSON_TYPE, `{"model":["large"],"a":"${LONG}"}`],
    [REFUSED, JSON_TYPE, `{"a":"${LONG}"}{"model":"large"}`],
    [REFUSED, JSON_TYPE, `{"a":["${LONG}"/*[*/],"model":"large"/*]*/}`],
    [REFUSED, JSON_TYPE, `{"model":"${LONG}"}`],
    [REFUSED, JSON_TYPE, `{${'"a":1,'.repeat(100_000)}"model":"large"}`],
    [REFUSED, JSON_TYPE, Buffer.from(prompt(70_000), 'utf16le')],
    [LARGE, 'text/plain', prompt(70_000)],
    [LARGE, FORM, prompt(70_000)],
    [LARGE, FORM, `a=${LONG}&%6Dodel=large`],
    [SMALL, FORM, `a=${LONG}`],
    [REFUSED, FORM, `a=${LONG}&model[]=large`],
    [REFUSED, FORM, `a=${LONG}${'&'.repeat(1000)}model=small`],
    [REFUSED, FORM, `{"model":"small","a":"${LONG}&model=large&"}`],
    [LARGE, MULTIPART, multipart(file, ['name="model"', 'large'])],
    [LARGE, MULTIPART, multipart(["name=file; filename=a; filename*=utf-8''a", LONG], ['name=model', 'large'])],
    [SMALL, MULTIPART, multipart(file)],
    [REFUSED, MULTIPART, multipart(file, [`name="a"; name*=utf-8''model`, 'large'])],
    [REFUSED, MULTIPART, multipart(file, ['name="model"', 'large']).replace('secret\r\n', 'secret\n')],
  ],
  'task.model': [
    [LARGE, JSON_TYPE, `{"task":{"a":"${LONG}","model":"large"},"model":"small"}`],
    [REFUSED, JSON_TYPE, `{"task":{"a":"${LONG}","model":"large"},"ta\u017f\u212a.model":"small"}`],
    [REFUSED, FORM, `a=${LONG}&[task]x[model]=large`],
    [LARGE, FORM, `task[a]=${LONG}&task[model]=large`],
    [LARGE, MULTIPART, multipart(file, ['name="task[model]"', 'large'])],
  ],
};

for (const [field, cases] of Object.entries(longBodies)) {
  test(`a long body has the price of its ${field} or is refused, and its prompt is not sent`, async (t) => {
    const { options, spent } = await startPricing(t, field);
    const admit = t.mock.method(options.client, 'admit');
    const handler = fetchHandler((request) => new Response(request.body), options);
    for (const [i, [price, type, body]] of cases.entries()) {
      const response = await handler(post(body, type));
      assert.deepEqual([response.status, await spent()], [price === REFUSED ? 400 : 200, price], `case ${i}`);
      if (response.ok) assert.ok(Buffer.from(body).equals(await buffer(response.body)), `case ${i}`);
    }
    assert.doesNotMatch(JSON.stringify(admit.mock.calls.map((call) => call.arguments)), /secret/);
  });
}

test('an encoded body has its price after the parser, and is refused before it', async (t) => {
  const { options, spent } = await startPricing(t);
  const before = await listen(t, applications.express(options));
  const after = await listen(t, applications['express after its parser'](options));
  const gzip = { headers: ['Content-Type', JSON_TYPE, 'Content-Encoding', 'gzip'], body: gzipSync(prompt(100_000)) };
  const utf16 = { headers: ['Content-Type', `${JSON_TYPE}; charset=utf-16le`], body: Buffer.from(prompt(50), 'utf16le') };
  for (const request of [gzip, gzip, utf16]) {
    assert.equal((await send(before, { method: 'POST', ...request })).status, 400);
    assert.equal((await send(after, { method: 'POST', ...request })).body, 'large');
    assert.equal(await spent(), LARGE);
  }
});

test('a body that the parser leaves compressed does not get the default price', async (t) => {
  const { options, spent } = await startPricing(t);
  const server = fastify().addHook('preHandler', fastifyHook(options));
  server.addContentTypeParser(FORM, { parseAs: 'buffer' }, async (_, body) => body);
  await server.post('/', (request) => inflateSync(request.body)).ready();
  const app = await listen(t, server.routing);
  // Without a zero byte, the compressed data is a valid form that has no model.
  const candidates = Array.from({ length: 100 }, (_, i) => deflateSync(`model=large&a=${'é'.repeat(i)}`));
  const body = candidates.find((bytes) => !bytes.includes(0));
  const response = await send(app, { method: 'POST', headers: ['Content-Type', FORM, 'Content-Encoding', 'deflate'], body });
  assert.deepEqual([response.status, await spent()], [400, 0]);
  assert.match(response.body, /the body is compressed/);
});

test('JSON that a parser has inflated to bytes or text has its price', async (t) => {
  const { options, spent } = await startPricing(t);
  const request = { method: 'POST', headers: ['Content-Type', JSON_TYPE, 'Content-Encoding', 'gzip'], body: gzipSync(prompt(50)) };
  for (const parser of [express.raw, express.text]) {
    const app = express().use(parser({ type: JSON_TYPE }), expressMiddleware(options), (_, res) => res.end());
    const { status } = await send(await listen(t, app), request);
    assert.deepEqual([status, await spent()], [200, LARGE]);
  }
});

test('a body that the application has read and not kept is refused', async (t) => {
  const { options } = await startPricing(t);
  const consume = (req, res, next) => req.on('end', next).resume();
  for (const framework of [express, express4]) {
    const app = await listen(t, framework().use(framework.text(), consume, expressMiddleware(options)));
    const { status, body } = await send(app, { method: 'POST', headers: ['Content-Type', JSON_TYPE], body: prompt(50) });
    assert.equal(status, 400);
    assert.match(body, /has read the body before/);
  }
});

test('large bodies get 503 while others hold the budget, and small ones pass', async (t) => {
  const { options, spent } = await startPricing(t);
  const handler = fetchHandler(() => new Response(), options);
  const app = await listen(t, applications.express(options));
  const upload = (size) => send(app, { method: 'POST', headers: ['Content-Type', JSON_TYPE], body: prompt(size) });
  const block = Buffer.alloc(32 * MIB);
  const leave = latch();
  const stalled = [];
  await times(8, () => {
    const taken = latch();
    const stall = async function* () {
      yield block;
      // The clone of a body reads ahead. After these, the middleware itself has taken the block.
      for (let i = 0; i < 4; i++) yield Buffer.alloc(0);
      taken.open();
      throw await leave;
    };
    stalled.push(handler(post(ReadableStream.from(stall()))));
    return taken;
  });
  const { status, headers } = await upload(MIB);
  assert.deepEqual([status, headers['retry-after'], await spent()], [503, '1', 0]);
  assert.equal((await upload(65_536)).status, 200);

  leave.open(new Error('the caller has left'));
  for (const response of await Promise.all(stalled)) assert.equal(response.status, 400);
  assert.equal((await upload(MIB)).status, 200);
  assert.equal(await spent(), 2 * LARGE);
});

test('a request that is too large for a node or its proxy does not fail open', async (t) => {
  const { client } = await startCounting(t, [{ name: 'api' }]);
  const statusOf = async (client, size) => {
    const handler = fetchHandler(() => new Response(), { client, key: (request) => request.text() });
    return (await handler(post('k'.repeat(size)))).status;
  };
  const answering = async (status, body) => {
    const server = await listen(t, (_, response) => response.writeHead(status).end(body));
    return connect(t, [server], { failureMode: 'allow' });
  };
  const full = JSON.stringify({ status: 503, detail: 'the node has no memory left for requests: nothing was charged' });
  assert.equal(await statusOf(client, 16 * MIB), 413);
  assert.equal(await statusOf(await answering(413, '<html>'), 10_000), 413);
  assert.equal(await statusOf(await answering(503, full), 10_000), 503);
  assert.equal(await statusOf(await answering(503, full), 3800), 503);
});

test('a large body that a node asks for and drops is refused and refunded, and a small one fails open', async (t) => {
  const [node] = await startCluster(t, 1, { policies: [{ name: 'api', key: ['body:model'], limits: [hourly(100)] }] });
  let drops = 0;
  const dropping = await proxy(t, node, (response, status, text) => {
    if (drops === 0 || text.includes('"needs"')) return response.writeHead(status).end(text);
    drops--;
    return response.destroy();
  });
  const client = connect(t, [dropping], { failureMode: 'allow' });
  const handler = fetchHandler(() => new Response(), { client, settle: true });
  const outcome = async (size) => {
    drops = 2; // the call and its repeat
    const { status } = await handler(post(prompt(size)));
    await delivered(client);
    const { remaining } = await client.peek({ policy: 'api', key: 'large' });
    return [status, remaining];
  };
  assert.deepEqual(await outcome(10_000), [503, 100]);
  assert.deepEqual(await outcome(50), [200, 99]);
});

const reporting = (report) => (request) => {
  admissionOf(request).report(report);
  return new Response();
};

test('a report ignores null and zero, rounds an amount up, and logs a cost without a price', async (t) => {
  const logged = t.mock.method(console, 'error', () => undefined);
  const { options, spent } = await startPricing(t);
  const charge = () => ({ costs: { input: 10, output: 100, cached: null, audio: 0 }, amounts: null });
  const settled = async (report) => {
    await fetchHandler(reporting(report), { ...options, charge, settle: true })(post(prompt(50)));
    return spent();
  };
  assert.equal(await settled({ costs: { input: 2, output: 3, cached: null, image: undefined, audio: 0 } }), 5 * LARGE);
  assert.equal(await settled({ cost: null, costs: { input: null, output: 0 }, amounts: { usd: null } }), 10 * LARGE);
  assert.equal(await settled({ cost: null }), 110 * LARGE);
  assert.equal(await settled({ amounts: { usd: '0.0000021' } }), 3);
  assert.equal(await settled({ amounts: { usd: String(1.5e-7) } }), 1);
  assert.equal(await settled({ amounts: { usd: 1.5e-7 } }), 1);
  assert.equal(await settled({ amounts: { usd: 0.1 + 0.2 } }), 300_000);
  assert.equal(logged.mock.callCount(), 0);
  for (let i = 0; i < 2; i++) assert.equal(await settled({ costs: { input: 2, output: 3, audio: 9 } }), 5 * LARGE);
  assert.equal(logged.mock.callCount(), 1);
  assert.match(logged.mock.calls[0].arguments[0], /\["audio"\] were not charged/);
});

test('a report with an invalid entry throws, and settles the valid ones', async (t) => {
  const { options, spent } = await startPricing(t);
  const charge = () => ({ costs: { input: 10, output: 100 } });
  const costs = { input: 2, output: 3 };
  for (const report of [
    { costs: { details: { a: 0 }, ...costs } },
    { costs, details: { a: 0 } },
    { costs, amounts: { usd: NaN } },
    { costs, amounts: { usd: 1e10 } },
  ]) {
    const handler = fetchHandler(reporting(report), { ...options, charge, settle: true });
    await assert.rejects(handler(post(prompt(50))), /expected whole costs/);
    assert.equal(await spent(), 5 * LARGE);
  }
});

for (const outerSettles of [true, false]) {
  for (const estimate of [10, 30]) {
    test(`nested estimates of 10 and ${estimate} settle once, with settle: ${outerSettles} outside`, async (t) => {
      const { client, used } = await startCounting(t, [{ name: 'api', key: ['global'] }]);
      const inner = fetchHandler(reporting({ cost: 17 }), { client, settle: true, charge: () => ({ cost: estimate }) });
      await fetchHandler(inner, { client, settle: outerSettles, charge: () => ({ cost: 10 }) })(post(''));
      await delivered(client);
      assert.equal(await used('api'), 17);
    });
  }
}
