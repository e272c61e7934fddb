// Checks whose limit is a rate, and rates that are separated by commas.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fetchHandler } from 'murmurate';

import { connect, listen, refusing, startCluster, times } from './harness.mjs';

/** Stands in front of a node, and refuses what release 0.6 does. */
function asRelease06(t, node) {
  return listen(t, async (request, response) => {
    const body = (await request.setEncoding('utf8').toArray()).join('');
    const { checks = [], rate = '' } = JSON.parse(body);
    const refuse = (field) => ({ type: 'about:blank', title: 'Bad Request', status: 400, field, detail: `${field}: is refused` });
    if (checks.some(({ limit }) => !limit.algorithm)) {
      const results = checks.map(({ limit }, i) => ({ error: refuse(`checks[${i}].${limit.rate ? 'limit.algorithm' : 'limit'}`) }));
      return response.end(JSON.stringify({ results }));
    }
    if (rate.includes(',')) return response.writeHead(400).end(JSON.stringify(refuse('rate')));
    const answer = await fetch(`http://${node.address}${request.url}`, { method: 'POST', body });
    response.writeHead(answer.status).end(await answer.text());
  });
}

async function admitted(client, check) {
  const decisions = await times(10, () => client.check(check));
  return decisions.filter(({ allowed }) => allowed).length;
}

test('a check takes a rate as its limit', async (t) => {
  const [node] = await startCluster(t, 1);
  const old = await asRelease06(t, node);

  for (const [key, target] of Object.entries({ 'a node': node, 'a node of release 0.6': old })) {
    const client = connect(t, [target]);

    await t.test(`at ${key}`, async () => {
      assert.equal(await admitted(client, { key, limit: '5/h' }), 5);
      assert.equal(await admitted(client, { key, limit: '200 per day, 7 per hour' }), 2);
      assert.equal(await admitted(client, { key, limit: '3/90 m' }), 3);
      assert.equal(await admitted(client, { key, limit: { rate: '1/h', burst: 4 } }), 4);
      assert.equal(await admitted(client, { key, limit: { rate: '6/month' }, cost: 2 }), 3);
    });

    await t.test(`and shares the counter of middleware, at ${key}`, async () => {
      for (const [name, rate] of [['login', '5/h'], ['password reset', '5/h'], ['POST /mail', '9 per day, 5 per hour']]) {
        const handler = fetchHandler(() => new Response(), { client, name, limit: rate, key: () => key });
        assert.equal((await handler(new Request('http://app.test/'))).status, 200);
        assert.equal(await admitted(client, { key, limit: { name, rate } }), 4);
      }
    });

    await t.test(`and can be settled, at ${key}`, async () => {
      const limit = { name: 'tokens', rate: '5/h, 9/day' };
      const { receipt } = await client.check({ key, limit, cost: 4, receipt: true });
      await client.settle({ receipt, cost: 1 });
      assert.equal(await admitted(client, { key, limit }), 4);
    });
  }

  await t.test('an old node never charges a peek', async (t) => {
    await assert.rejects(connect(t, [old]).check({ key: 'k', limit: '5/h, 9/day', peek: true }), /too old .* upgrade it/);
  });
});

test('without a node, the failure mode decides a rate, and a malformed one is an error', async (t) => {
  const client = connect(t, [await refusing(t)], { failureMode: 'allow', onError() {} });
  for (const limit of ['5/min', '5/min, 9/day']) assert.equal((await client.check({ key: 'k', limit })).source, 'fail_open');
  await assert.rejects(client.check({ key: 'k', limit: '1,000/day' }), /^TypeError: limit: .* ambiguous/);
});

test('commas and semicolons give a limit the same counter', async (t) => {
  const client = connect(t, await startCluster(t, 1));
  const remaining = [];
  for (const limit of ['200 per day, 50 per hour', '50/h;200/day']) {
    const handler = fetchHandler(() => new Response(), { client, limit, name: 'POST /login', key: () => 'k' });
    remaining.push((await handler(new Request('http://app.test/'))).headers.get('ratelimit-remaining'));
  }
  assert.deepEqual(remaining, ['49', '48']);
});
