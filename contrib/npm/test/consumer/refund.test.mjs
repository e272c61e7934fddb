import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fetchHandler, UnavailableError } from 'murmurate';

import { delivered, latch } from './frameworks.mjs';
import { connect, startCluster } from './harness.mjs';

test('drops and logs refunds beyond 1,024, until there is room again', async (t) => {
  const policies = [{ name: 'api', limits: [{ algorithm: 'fixed_window', rate: '2000/h', align: 'first' }] }];
  const client = connect(t, await startCluster(t, 1, { policies }), { failureMode: 'deny', onError: () => undefined });
  const logged = t.mock.method(console, 'error', () => undefined);

  // The first answer to each check is lost. Other calls wait for `healed`, and then share one connection.
  const post = client.transport.send.bind(client.transport);
  const seen = new Set();
  const healed = latch();
  let queue = healed;
  client.transport.send = async (route, body) => {
    if (route.path !== '/v1/admit' || seen.has(body)) return (queue = queue.then(() => post(route, body)));
    seen.add(body);
    await post(route, body);
    throw new UnavailableError('lost', true);
  };
  const handler = fetchHandler(() => new Response(), { client, key: () => 'k', settle: true });

  for (const requests of [1024 + 3, 1]) {
    for (let i = 0; i < requests; i++) await handler(new Request('http://127.0.0.1/'));
    healed.open();
    await delivered(client);
    assert.equal((await client.peek({ policy: 'api', key: 'k' })).limits[0].used, 3);
  }
  assert.equal(logged.mock.callCount(), 1);
  assert.match(logged.mock.calls[0].arguments[0], /1024 refunds are waiting/);
});
