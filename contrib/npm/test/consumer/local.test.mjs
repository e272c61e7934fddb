// failureMode: 'local' while nodes come and go, and under a flood.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { test } from 'node:test';

import { fetchHandler } from 'murmurate';

import { connect, eventually, listen, refusing, runNode, startCluster, startProcess, times, writeFiles } from './harness.mjs';

const quiet = { onError() {} };

/** Returns a function that sends a request with a key and a cost. */
function limited(options) {
  const functions = { key: (_, key) => key, charge: (_, key, cost) => ({ cost }) };
  const handler = fetchHandler(() => new Response(), { limit: '3/h', name: 'login', failureMode: 'local', ...functions, ...options });
  return (key, cost) => handler(new Request('http://app.test/'), key, cost);
}

async function admitted(request, key, attempts = 5) {
  const responses = await times(attempts, () => request(key));
  for (const { status } of responses) assert.ok(status === 200 || status === 429, String(status));
  return responses.filter(({ ok }) => ok).length;
}

test('limits before a node starts, after it is killed or hung, and after it returns', async (t) => {
  const log = t.mock.method(console, 'error', () => undefined);
  const target = await refusing(t);
  const flags = ['--http', target.address, '--gossip', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  const start = () => startProcess(t, process.env.E2E_PROGRAM, ['serve', '--fresh', ...flags]);
  const here = limited({ client: connect(t, [target]) });
  // This one keeps no local counts, so it stands for another process.
  const elsewhere = limited({ client: connect(t, [target]), failureMode: 'deny' });

  assert.equal(await admitted(here, 'early'), 3);
  assert.match(log.mock.calls[0].arguments[0], /counted locally/);

  let node = await start();
  assert.equal(await admitted(here, 'seen', 2), 2);
  assert.equal(await admitted(elsewhere, 'denied'), 3);
  assert.equal(await admitted(here, 'denied'), 0);

  await node.kill();
  assert.deepEqual([await admitted(here, 'seen'), await admitted(here, 'denied'), await admitted(here, 'new')], [1, 0, 3]);
  assert.ok((await here('denied')).headers.get('retry-after') > 3000);

  node = await start();
  assert.equal(await admitted(elsewhere, 'shared', 2), 2);
  assert.equal(await admitted(here, 'shared'), 1);
  assert.equal(await admitted(elsewhere, 'unseen'), 3);

  node.child.kill('SIGSTOP');
  const impatient = limited({ client: connect(t, [target], { timeoutMs: 300 }) });
  assert.deepEqual(await Promise.all([admitted(impatient, 'shared'), admitted(impatient, 'hung')]), [0, 3]);

  node.child.kill('SIGCONT');
  assert.equal(await admitted(here, 'unseen'), 0);
  // Only the node knows that nothing is left. The cost keeps these requests from being charged.
  assert.equal(await admitted(elsewhere, 'probe'), 3);
  await eventually('the node to decide', async () => (await impatient('probe', 4)).headers.get('ratelimit-remaining') === '0');
});

test('the answers are those of a node', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  const withNode = { client: connect(t, await startCluster(t, 1)), failureMode: 'deny' };
  const locally = { client: connect(t, [await refusing(t)], quiet) };
  const read = async (response) => JSON.stringify([response.status, [...response.headers], await response.text()]);
  const withoutWaits = (text) => text.replace(/(;t=|again in |(reset|after)",")\d+/g, '$1');

  for (const [name, limit, ...laterCosts] of [
    ['mail', '2/50min', 1, 1, 3, 0],
    ['POST /a/:id\nhidden', ['3/day', '2/15min'], 2, 1, 2],
    ['42 "zoë"', '50k/366days', 49_999, 1],
    [`${'x'.repeat(52)} y`, '1/1.1h', 1],
    ['short', '7/1500ms;9/s'],
  ]) {
    const both = [withNode, locally].map((mode) => limited({ ...mode, name, limit }));
    const answers = (cost) => Promise.all(both.map((request) => request('ann', cost).then(read)));
    assert.equal(...(await answers(1)));
    for (const cost of laterCosts) assert.equal(...(await answers(cost)).map(withoutWaits));
  }
  for (const mode of [withNode, locally]) {
    const invalid = [limited(mode)('ann', -1), limited(mode)('ann', 0.5), limited(mode)({}), limited({ ...mode, ip: () => 'x' })()];
    for (const response of await Promise.all(invalid)) assert.equal(response.status, 500);
  }
});

test('the window slides, and a denied request counts for no rate', async (t) => {
  const request = limited({ client: connect(t, [await refusing(t)], quiet), limit: ['2/min', '4/h'] });
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  for (const [second, wait = null] of [[0], [40], [59, '1'], [60], [61, '39'], [100], [200, '3400'], [3600]]) {
    now = second * 1000;
    assert.equal((await request('ann')).headers.get('retry-after'), wait, `at ${second} s`);
  }
});

test("allow and deny replace the client's mode, and onDenied does not hide an outage", async (t) => {
  const client = connect(t, [await refusing(t)], quiet);
  assert.equal(await admitted(limited({ client, failureMode: 'allow' }), 'ann'), 5);
  assert.equal((await limited({ client, failureMode: 'deny', onDenied: assert.fail })('ann')).status, 503);
});

test('an overloaded node and a refused call are not outages', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  for (const [status, body, expected] of [
    [200, { allowed: false, status: 503, headers: [], decision: { source: 'fail_closed', limits: [] } }, 503],
    [401, { status: 401, detail: 'wrong token' }, 500],
  ]) {
    const node = await listen(t, (request, response) => response.writeHead(status).end(JSON.stringify(body)));
    assert.equal((await limited({ client: connect(t, [node]), onDenied: assert.fail })('ann')).status, expected);
  }
});

// The counters are called directly, because so many requests would take minutes.
const FLOOD = `
  const { LocalLimit } = require('../node_modules/murmurate/dist/local/limit.js');
  const { Table } = require('../node_modules/murmurate/dist/local/table.js');
  const { ratesOf } = require('../node_modules/murmurate/dist/limit/rates.js');
  const create = (name, rate) => {
    const limit = new LocalLimit('', name, ratesOf(rate));
    return (key) => limit.decide({ key }, {}, []).allowed;
  };
  const flooded = create('flooded', '1/h');
  const other = create('other', '1/h');
  flooded('abuser');
  flooded('abuser');
  other('ann');

  const table = Table.named('\\nflooded');
  for (let i = 0; i < 220000; i++) {
    // Among the last keys are long ones, and short parts of long strings.
    const text = String(i).padEnd(i < 219000 ? 80 : 50000);
    Table.makeRoom(0);
    Table.add(table.logOf(i % 2 ? text : text.slice(0, 80), 0), 1, { count: 1, periodMs: 3600000 }, 0.5);
  }
  gc();
  console.log(JSON.stringify([process.memoryUsage().heapUsed >> 20, flooded('newcomer'), flooded('abuser'), other('ann')]));`;

test('a flood of keys takes bounded memory, and frees neither an abuser nor another limit', async () => {
  const { stdout } = await runNode(['--expose-gc', join(writeFiles({ 'flood.cjs': FLOOD }), 'flood.cjs')]);
  const [mebibytes, ...outcomes] = JSON.parse(stdout);
  assert.deepEqual(outcomes, [true, false, false]);
  assert.ok(mebibytes < 40, `${mebibytes} MiB`);
});
