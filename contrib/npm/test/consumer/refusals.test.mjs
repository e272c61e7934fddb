import assert from 'node:assert/strict';
import { test } from 'node:test';

import express from 'express';
import { expressMiddleware } from 'murmurate';

import { connect, eventually, listen, proxy, refusing, startCluster, times } from './harness.mjs';

const policies = [
  { name: 'plan', match: { path: '/plan' }, limits: [{ algorithm: 'quota', rate: '100/lifetime' }] },
  { name: 'api', match: { path: '/api' }, limits: [{ algorithm: 'sliding_log', rate: '100/h' }] },
];

test('a quota that one node refuses', async (t) => {
  // This node does not reach its seed.
  const cluster = { join: [(await refusing(t)).address] };
  const [apart] = await startCluster(t, 1, { policies, cluster }, { disks: true });
  const [sound] = await startCluster(t, 1, { policies }, { disks: true });
  const client = connect(t, [apart, sound]);
  const usedAt = async (node, policy, key) => (await connect(t, [node]).peek({ policy, key })).limits[0].used;
  assert.equal((await connect(t, [apart]).check({ policy: 'plan', key: 'k' })).source, 'fail_closed');

  await t.test('goes to another node, without the rest of its batch', async () => {
    for (let round = 0; round < 4; round++) {
      const decisions = await times(2, (i) => client.check({ policy: policies[i].name, key: 'k' }));
      assert.ok(decisions.every(({ allowed, policy }, i) => allowed && policy === policies[i].name));
    }
    assert.equal(await usedAt(sound, 'plan', 'k'), 4);
    assert.equal((await usedAt(apart, 'api', 'k')) + (await usedAt(sound, 'api', 'k')), 4);
  });

  await t.test('goes to another node from the middleware', async () => {
    const app = express().use(expressMiddleware({ client }), (_, response) => response.end());
    const { address } = await listen(t, app);
    for (const together of [1, 1, 5, 5]) {
      const statuses = await times(together, async () => (await fetch(`http://${address}/plan`)).status);
      assert.deepEqual(new Set(statuses), new Set([200]));
    }
  });

  await t.test('stays refused if the other node does not answer', async () => {
    const lossy = await proxy(t, sound, (response) => response.destroy());
    const failingOpen = connect(t, [apart, lossy], { failureMode: 'allow', onError() {} });
    await eventually('a refusal in doubt', async () => {
      const { allowed, detail } = await failingOpen.check({ policy: 'plan', key: 'lost' });
      return !allowed && detail.endsWith('may have been applied');
    });
  });
});
