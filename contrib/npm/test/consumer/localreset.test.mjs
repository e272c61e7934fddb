import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fetchHandler, resetLocalCounts } from 'murmurate';

import { connect, refusing } from './harness.mjs';

test('resetLocalCounts gives every caller of existing middleware its limit again', async (t) => {
  const client = connect(t, [await refusing(t)], { onError() {} });
  const options = { client, limit: '2/h, 3/day', failureMode: 'local', key: () => 'ana' };
  const handlers = [options, { ...options, name: 'login' }].map((each) => fetchHandler(() => new Response(), each));

  for (let round = 0; round < 2; round++) {
    for (const handler of handlers) {
      for (const status of [200, 200, 429]) assert.equal((await handler(new Request('http://app.test/'))).status, status);
    }
    resetLocalCounts();
  }
});
