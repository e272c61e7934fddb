import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { MurmurateStore } from 'murmurate';

import { connect, eventually, listen, proxy, readmeExample, refusing, startCluster, startProcess, times } from './harness.mjs';

const HOUR = 3_600_000;

/** The oldest supported version and the newest. */
const LIBRARIES = ['express-rate-limit-oldest', 'express-rate-limit'];

const testEachLibrary = (name, body) => LIBRARIES.map((library) => test(`${name} (${library})`, (t) => body(t, library)));

function newStore(client, prefix, windowMs = HOUR) {
  const store = new MurmurateStore({ client, prefix });
  store.init({ windowMs });
  return store;
}

const hits = async (store, key) => (await store.increment(key)).totalHits;

testEachLibrary('two Express instances on three nodes', async (t, library) => {
  const nodes = await startCluster(t, 3);
  const apps = await times(2, (i) =>
    startProcess(t, process.execPath, ['app.mjs', library, nodes[i].address, nodes[2].address]),
  );
  let turn = 0;
  async function get(path) {
    const response = await fetch(`http://127.0.0.1:${apps[turn++ % 2].stdout.match(/\d+/)[0]}${path}`);
    return { status: response.status, headers: response.headers, text: await response.text() };
  }
  async function statuses(n, path) {
    const seen = [];
    for (let i = 0; i < n; i++) seen.push((await get(path)).status);
    return seen;
  }

  await t.test('admit exactly the limit under parallel load, with the right headers', async () => {
    const began = Date.now();
    const responses = await times(400, () => get('/api?key=crowd'));
    const admitted = responses.filter((r) => r.status === 200);
    const denied = responses.filter((r) => r.status === 429);
    assert.deepEqual([admitted.length, denied.length], [100, 300]);
    const remaining = admitted.map((r) =>
      Number(r.headers.get('ratelimit').match(/^limit=100, remaining=(\d+), reset=\d+$/)[1]),
    );
    assert.deepEqual(
      remaining.sort((a, b) => a - b),
      [...Array(100).keys()],
    );
    const elapsed = Math.ceil((Date.now() - began) / 1000) + 1;
    for (const { headers } of denied) {
      assert.ok(Math.abs(headers.get('retry-after') - 3600) <= elapsed);
      assert.ok(Math.abs(headers.get('x-ratelimit-reset') - (began + HOUR) / 1000) <= elapsed);
    }
  });

  await t.test('keep limiters apart without a prefix', async () => {
    assert.deepEqual(await statuses(3, '/stacked?key=crowd'), [200, 200, 429]);
  });

  await t.test('take the limit from a function', async () => {
    assert.deepEqual(await statuses(3, '/plans?key=k'), [200, 200, 429]);
    assert.deepEqual(await statuses(3, '/plans?key=k&plan=pro'), [200, 200, 429]);
  });

  await t.test('skip successful requests, and reset a key', async () => {
    for (let i = 0; i < 5; i++) {
      assert.equal((await get('/login?key=k')).status, 200);
      await eventually('the decrement', async () => (await get('/count?key=k')).text === '0');
    }
    assert.deepEqual(await statuses(4, '/login?key=k&status=401'), [401, 401, 401, 429]);
    assert.equal((await get('/count?key=k')).text, '4');
    await get('/unlock?key=k');
    assert.deepEqual(await statuses(4, '/login?key=k&status=401'), [401, 401, 401, 429]);
  });

  await t.test('skip failed requests, but give nothing back for a denial', async () => {
    const paid = newStore(connect(t, nodes), 'paid');
    for (const [status, want, count] of [
      [500, 500, 0],
      [200, 200, 1],
      [500, 500, 1],
      [200, 200, 2],
      [200, 429, 2],
      [200, 429, 2],
    ]) {
      assert.equal((await get(`/paid?key=k&status=${status}`)).status, want);
      await eventually(`a count of ${count}`, async () => ((await paid.get('k'))?.totalHits ?? 0) === count);
    }
  });

  await t.test("pass the library's own validation", () => {
    assert.deepEqual(
      apps.map((app) => app.stderr()),
      ['', ''],
    );
  });

  await t.test('go on serving and limiting when a node is killed', async () => {
    const keys = await times(20, (i) => `/stacked?key=survivor${i}`);
    for (const path of keys) assert.deepEqual(await statuses(2, path), [200, 200]);
    await nodes[2].kill();
    for (const path of keys) {
      // The last hits may not have been replicated. Then up to two more are admitted.
      const seen = await statuses(4, path);
      assert.equal(seen.at(-1), 429);
      assert.ok(
        seen.every((status) => status === 200 || status === 429),
        String(seen),
      );
    }
  });
});

test('store', async (t) => {
  const client = connect(t, await startCluster(t, 1));
  const [a, b] = [newStore(client, 'p'), newStore(client, 'p')];

  await t.test('decrements a hit of another instance, but not below zero', async () => {
    await a.increment('down');
    await times(3, () => b.decrement('down'));
    assert.equal(await a.get('down'), undefined);
    assert.deepEqual([await hits(a, 'down'), await hits(b, 'down')], [1, 2]);
  });

  await t.test('gives no credit for concurrent resets', async () => {
    await times(5, () => a.increment('reset'));
    await Promise.all([a.resetKey('reset'), b.resetKey('reset'), a.resetKey('unknown')]);
    assert.deepEqual([await hits(a, 'reset'), await hits(b, 'reset')], [1, 2]);
  });

  await t.test('starts a new window at the reset time', async () => {
    const short = newStore(client, 'p', 300);
    const [, { totalHits, resetTime }] = await times(2, () => short.increment('k'));
    assert.equal(totalHits, 2);
    assert.ok(resetTime - Date.now() <= 300);
    await sleep(resetTime - Date.now() + 5);
    assert.equal(await hits(short, 'k'), 1);
  });

  await t.test('counts any key on its own', async () => {
    for (const key of ['', 'k'.repeat(5000), `${'k'.repeat(5000)}!`, '\ud800', '\ud801', 'fp:0', 7, undefined, 'q:']) {
      assert.deepEqual([await hits(a, key), await hits(b, key)], [1, 2]);
    }
    assert.equal(await hits(newStore(client, 'pq'), ':'), 1);
  });

  await t.test('stops counting before the count wraps', async () => {
    const flooding = newStore({ check: (check) => client.check({ ...check, cost: check.cost * 2e7 }) }, 'p');
    const counts = [];
    for (let i = 0; i < 4; i++) counts.push(await hits(flooding, 'flood'));
    assert.deepEqual(counts, [2e7, 4e7, 4e7, 4e7]);
  });

  await t.test('refuses a missing client and a bad window', async () => {
    assert.throws(() => new MurmurateStore(), /client: /);
    assert.throws(() => newStore(client, 'p', Infinity), /windowMs: /);
    await assert.rejects(new MurmurateStore({ client }).increment('k'), /windowMs: /);
  });
});

test("a store counts locally while a key's owner is unreachable", async (t) => {
  // With data directories, the survivor does not become the cluster by itself.
  const nodes = await startCluster(t, 2, {}, { disks: true });
  const client = connect(t, [nodes[1]]);
  const sources = new Set();
  const check = async (body) => {
    const decision = await client.check(body);
    sources.add(decision.source);
    return decision;
  };
  const store = newStore({ check }, 'p');
  await times(40, (i) => store.increment(`k${i}`));
  await sleep(200); // for replication, in case a standby takes over
  await nodes[0].kill();
  for (const want of [2, 3]) assert.deepEqual(await times(40, (i) => hits(store, `k${i}`)), Array(40).fill(want));
  assert.ok(sources.has('share'));
});

test('passOnStoreError decides when no node answers', async (t) => {
  const client = connect(t, [await refusing(t)], { failureMode: 'allow' });
  const logger = { error() {}, warn() {} };
  for (const [passOnStoreError, status] of [
    [true, 200],
    [false, 500],
  ]) {
    const app = express().set('env', 'test');
    app.use(rateLimit({ passOnStoreError, logger, store: new MurmurateStore({ client }) }), (_, response) =>
      response.end(),
    );
    assert.equal((await fetch(`http://${(await listen(t, app)).address}`)).status, status);
  }
});

testEachLibrary('an app outlives failures that the library does not handle', async (t, library) => {
  const [node] = await startCluster(t, 1);
  let answersLeft = 0;
  const flaky = await proxy(t, node, (response, status, text) =>
    response.req.method === 'POST' && answersLeft-- > 0 ? response.writeHead(status).end(text) : response.destroy(),
  );
  const app = await startProcess(t, process.execPath, ['app.mjs', library, flaky.address]);
  const status = async (path) => (await fetch(`http://127.0.0.1:${app.stdout.match(/\d+/)[0]}${path}`)).status;
  const logged = () => app.stderr().match(/murmurate: a (skipped request|key) may/g)?.length ?? 0;

  for (const [i, [path, answers, want]] of [
    ['/login?key=k', 1, 200],
    ['/paid?key=k&status=500', 1, 500],
    ['/unlock-later?key=k', 0, 200],
    ['/unlock?key=k', 0, 500], // a caller that awaits the reset learns of the failure
  ].entries()) {
    answersLeft = answers;
    assert.equal(await status(path), want, path);
    await eventually(`the failure of ${path}`, () => logged() > i || app.child.exitCode !== null);
    assert.equal(app.child.exitCode, null, app.stderr());
  }
  answersLeft = Infinity;
  assert.equal(await status('/api?key=k'), 200);
});

test("a store reports a failed decrement to the limiter's logger", async (t) => {
  const errors = [];
  const store = new MurmurateStore({ client: connect(t, [await refusing(t)]) });
  store.init({ windowMs: HOUR, logger: { error: (error) => errors.push(error.name) } });
  await store.decrement('k');
  assert.deepEqual(errors, ['UnavailableError']);
});

test("the README's app works against a node with default settings", async (t) => {
  const [node] = await startCluster(t, 1, { cluster: undefined, policies: undefined });
  const code = readmeExample('MurmurateStore')
    .replace('127.0.0.1:7380', node.address)
    .replace(
      'app.listen(3000)',
      "const server = app.listen(0, '127.0.0.1', () => console.log('ready', server.address().port))",
    );
  writeFileSync('readme.mjs', code);
  const app = await startProcess(t, process.execPath, ['readme.mjs']);
  const response = await fetch(`http://127.0.0.1:${app.stdout.match(/\d+/)[0]}`);
  assert.equal(await response.text(), 'hello');
  assert.match(response.headers.get('ratelimit'), /r=99; ?t=\d+/);
});

test("an operator's override decides instead of the limiter's count", async (t) => {
  const [node] = await startCluster(t, 1);
  const client = connect(t, [node]);
  const check = t.mock.method(client, 'check');
  const limiter = rateLimit({ windowMs: HOUR, limit: 1, passOnStoreError: true, store: new MurmurateStore({ client }) });
  const app = await listen(t, express().use(limiter, (req, res) => res.end()));
  const visit = async () => (await fetch(`http://${app.address}`)).status;
  assert.deepEqual([await visit(), await visit()], [200, 429]);

  const [{ key }] = check.mock.calls[0].arguments;
  const url = `http://${node.address}/v1/overrides/inline:express-rate-limit/${key}`;
  for (const [override, expected] of [
    [{ blocked: true }, [429, 429]],
    [{ blocked: true, expires_in: '1h' }, [429, 429]],
    [{ unlimited: true }, [200, 200]],
    [{ limits: [{ rate: '3/1h' }] }, [200, 429]],
  ]) {
    const body = JSON.stringify(override);
    const response = await fetch(url, { method: 'PUT', body });
    assert.equal(response.status, 200, await response.text());
    assert.deepEqual([await visit(), await visit()], expected, body);
  }
});
