import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { admissionOf, fetchHandler, startNode } from 'murmurate';

import { frameworks, send } from './frameworks.mjs';
import { connect, eventually, listen, runNode, startCluster, times } from './harness.mjs';

/** How many denials of a call come from a node before the client caches one. */
const UNCACHED = 20;

const onePerHour = (name) => ({ name, limits: [{ algorithm: 'sliding_log', rate: '1/h' }] });

/** Calls `call` `n` times, one after another, and returns the results. */
async function repeat(n, call) {
  const results = [];
  for (let i = 0; i < n; i++) results.push(await call());
  return results;
}

/** Forwards to a node with all of the client's own headers, and counts the checks and admissions that are not reports. */
async function watch(t, node, { refusesReports = false } = {}) {
  const seen = { calls: 0, reports: 0 };
  const server = await listen(t, async (request, response) => {
    const body = await text(request);
    const { checks, admissions, ...single } = JSON.parse(body || '{}');
    const calls = /^\/v1\/(check|admit)/.test(request.url) ? (checks ?? admissions ?? [single]) : [];
    const reports = calls.filter((call) => call.cached_denials).length;
    seen.reports += reports;
    seen.calls += calls.length - reports;
    if (reports > 0 && refusesReports) {
      response.writeHead(400).end('{"status":400,"detail":"unknown field cached_denials"}');
      return;
    }
    const headers = Object.entries(request.headers).filter(([name]) => name.startsWith('x-murmurate-'));
    const answer = await fetch(`http://${node.address}${request.url}`, { method: request.method, headers, body: body || undefined });
    response.writeHead(answer.status).end(await answer.text());
  });
  return Object.assign(seen, server);
}

test('cached denials', async (t) => {
  const counted = ['checks', 'ids', 'erased', ...Object.keys(frameworks)];
  const policies = [
    ...['api', ...counted].map(onePerHour),
    { name: 'brief', limits: [{ algorithm: 'sliding_log', rate: '1/600ms' }] },
    { name: 'slots', limits: [{ algorithm: 'concurrency', count: 1, ttl: '1min' }] },
  ];
  const [node] = await startCluster(t, 1, { policies });

  async function deniedAtNode(policy) {
    const metrics = await (await fetch(`http://${node.address}/metrics`)).text();
    const lines = metrics.split('\n').filter((line) => line.startsWith('murmurate_decisions_total'));
    const own = lines.filter((line) => line.includes(`policy="${policy}"`) && line.includes('result="denied"'));
    return own.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  /** Returns a client, and what passes between it and the node. */
  async function watched(t, options, gatewayOptions) {
    const gateway = await watch(t, node, gatewayOptions);
    return { gateway, client: connect(t, [gateway], options) };
  }

  /** Repeats a check until the client has answered it by itself. */
  async function flood({ client, gateway }, check) {
    await eventually('a cached denial', async () => {
      await times(UNCACHED + 1, () => client.check(check));
      const before = gateway.calls;
      await client.check(check);
      return gateway.calls === before;
    });
  }

  await t.test('spare the node a flood of checks, and are all counted without a further call', async (t) => {
    const { client, gateway } = await watched(t);
    const check = { policy: 'checks', key: 'flood' };
    const decisions = await repeat(2501, () => client.check(check));
    assert.equal(decisions.filter(({ allowed }) => allowed).length, 1);
    assert.ok(gateway.calls < 100, `${gateway.calls} calls have reached the node`);
    assert.ok(decisions.every((decision) => !('cache_ms' in decision)));
    assert.ok(decisions.filter(({ source }) => source === 'denied_cache').length > 2400);
    assert.equal((await client.check({ ...check, key: 'other' })).allowed, true);

    await eventually('the last report', async () => (await deniedAtNode('checks')) >= 2500);
    await client.close();
    assert.equal(await deniedAtNode('checks'), 2500);
  });

  await t.test('ignore an id of the client, and are reported on close', async (t) => {
    const { client, gateway } = await watched(t, { retryChecks: true });
    await repeat(201, () => client.check({ policy: 'ids', key: 'flood' }));
    await client.close();
    assert.ok(gateway.calls < 100, `${gateway.calls} calls have reached the node`);
    assert.equal(await deniedAtNode('ids'), 200);
    await assert.rejects(client.check({ policy: 'ids', key: 'flood' }), /closed/);
  });

  for (const [name, start] of Object.entries(frameworks)) {
    await t.test(`look like those of a node in ${name}`, async (t) => {
      const { client, gateway } = await watched(t);
      const app = await start(t, [{ client, policy: name, key: () => 'flood' }], () => 'served');
      const [admitted, first, ...later] = await repeat(101, () => send(app));
      assert.equal(admitted.status, 200);
      assert.ok(gateway.calls < 75, `${gateway.calls} calls have reached the node`);
      const withoutWaits = ({ status, headers, body }) => [status, Object.keys(headers), JSON.parse(body).type];
      for (const response of later) assert.deepEqual(withoutWaits(response), withoutWaits(first));
      assert.equal(first.status, 429);
      await client.close();
      assert.equal(await deniedAtNode(name), 100);
    });
  }

  await t.test('give onDenied a decision that it may change', async (t) => {
    const { client, gateway } = await watched(t);
    const onDenied = (request) => {
      const { decision } = admissionOf(request);
      const response = Response.json(decision);
      decision.denied_by.length = 0;
      decision.limits.length = 0;
      return response;
    };
    const handler = fetchHandler(() => new Response(), { client, limit: '1/h', name: 'own', key: () => 'flood', onDenied });
    const [, ...denials] = await repeat(61, () => handler(new Request('http://app.test/')));
    assert.ok(gateway.calls < 50, `${gateway.calls} calls have reached the node`);
    for (const response of denials) {
      const decision = await response.json();
      assert.deepEqual([response.status, decision.denied_by, decision.limits.length, decision.cache_ms], [429, ['own'], 1, undefined]);
    }
  });

  await t.test('count their waits down', async (t) => {
    const both = await watched(t);
    const check = { policy: 'api', key: 'waits' };
    await flood(both, check);
    const earlier = await both.client.check(check);
    await sleep(60);
    const later = await both.client.check(check);
    assert.ok(later.retry_after_ms <= earlier.retry_after_ms - 50);
    assert.ok(later.limits[0].reset_after_ms <= earlier.limits[0].reset_after_ms - 50);
  });

  const uncached = {
    'the first 20 denials': [UNCACHED + 1, { key: 'few' }],
    "a call with the caller's id": [40, { key: 'id', id: 'order-7', cost: 2 }],
    'a large call': [40, { key: 'large', attributes: { note: 'x'.repeat(4096) } }],
  };
  for (const [name, [n, check]] of Object.entries(uncached)) {
    await t.test(`never answer ${name}`, async (t) => {
      const { client, gateway } = await watched(t);
      const decisions = await repeat(n, () => client.check({ policy: 'api', ...check }));
      assert.equal(decisions.at(-1).allowed, false);
      assert.equal(gateway.calls, n);
    });
  }

  await t.test('do not outlast a slot of a concurrency limit', async (t) => {
    const other = connect(t, [node]);
    const { lease } = await other.acquire({ policy: 'slots', key: 'flood' });
    const handler = fetchHandler(() => new Response(), { client: connect(t, [node]), policy: 'slots', key: () => 'flood' });
    const visit = async () => (await handler(new Request('http://app.test/'))).status;
    assert.deepEqual(await repeat(40, visit), Array(40).fill(429));
    await other.release(lease);
    assert.equal(await visit(), 200);
  });

  const changes = {
    reset: (client, target) => client.reset(target),
    erasure: (client, target) => client.erase(target),
    settlement: (client, _, receipt) => client.settle({ receipt, cost: 0 }),
  };
  for (const [name, change] of Object.entries(changes)) {
    await t.test(`end at once with the client's own ${name}`, async (t) => {
      const both = await watched(t);
      const check = { policy: 'api', key: name };
      const { receipt } = await both.client.check({ ...check, receipt: true });
      await flood(both, check);
      await change(both.client, check, receipt);
      assert.equal((await both.client.check(check)).allowed, true);
    });
  }

  await t.test('are reported before an erasure', async (t) => {
    const client = connect(t, [node]);
    const check = { policy: 'erased', key: 'flood' };
    await repeat(101, () => client.check(check));
    await client.erase(check);
    assert.equal(await deniedAtNode('erased'), 100);
  });

  await t.test('end within a second of a reset elsewhere', async (t) => {
    const both = await watched(t);
    const check = { policy: 'api', key: 'elsewhere' };
    await flood(both, check);
    await connect(t, [node]).reset(check);
    await sleep(1010);
    assert.equal((await both.client.check(check)).allowed, true);
  });

  await t.test('end when the limit admits again', async (t) => {
    const both = await watched(t);
    const check = { policy: 'brief', key: 'flood' };
    await flood(both, check);
    let decision = await both.client.check(check);
    // On a slow machine, the flood may have lasted until the next unit.
    while (decision.allowed) decision = await both.client.check(check);
    await sleep(decision.retry_after_ms + 10);
    assert.equal((await both.client.check(check)).allowed, true);
  });

  await t.test('harm no call if a node refuses their report', async (t) => {
    const onError = t.mock.fn();
    const both = await watched(t, { failureMode: 'deny', onError }, { refusesReports: true });
    const check = { policy: 'api', key: 'refused' };
    await flood(both, check);
    await both.client.reset(check);
    assert.equal((await both.client.check(check)).allowed, true);
    await both.client.close();
    assert.ok(both.gateway.reports > 0);
    assert.equal(onError.mock.callCount(), 0);
  });

  await t.test('are kept for a bounded number of calls, and a hot one gets back in', async (t) => {
    const both = await watched(t);
    const check = { policy: 'api', key: 'hot' };
    await flood(both, check);
    const deniedAtOnce = (i) => both.client.check({ policy: 'api', key: `invented-${i}`, cost: 2 });
    await times(1100, deniedAtOnce);
    const before = both.gateway.calls;
    await both.client.check(check);
    assert.equal(both.gateway.calls, before + 1, 'the invented keys have taken its place');
    await flood(both, check);
  });

  await t.test('do not keep the process alive', async () => {
    const program = `
      const client = new (require('murmurate').Client)({ addresses: '${node.address}' });
      (async () => {
        for (let i = 0; i < 40; i++) await client.check({ policy: 'api', key: 'exit' });
        console.log(process.getActiveResourcesInfo().includes('Timeout'));
      })();`;
    assert.equal((await runNode(['-e', program])).stdout, 'false\n');
  });
});

test('the reset of a private node ends the cached denials of every client', async (t) => {
  const node = await startNode();
  t.after(() => node.close());
  const handler = fetchHandler(() => new Response(), { limit: '1/h', key: () => 'flood' });
  const visit = async () => (await handler(new Request('http://app.test/'))).status;
  assert.equal((await repeat(60, visit)).at(-1), 429);
  await node.reset();
  assert.equal(await visit(), 200);
});
