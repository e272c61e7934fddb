import assert from 'node:assert/strict';
import { test } from 'node:test';

import express from 'express';
import { expressMiddleware } from 'murmurate';

import { connect, listen, PATIENCE_MS } from './harness.mjs';

const decision = { allowed: false, remaining: 0, source: 'fail_closed', retry_after_ms: 1000, limits: [] };
const answers = {
  '/v1/admit': { allowed: false, status: 503, headers: [['Retry-After', '1']], body: '', delay_ms: 0, decision },
  '/v1/check/batch': { results: [decision] },
};

test('an overloaded node is told the timeout, and its refusal is final', async (t) => {
  const timeouts = [];
  const refuse = (request, response) => {
    timeouts.push(Number(request.headers['x-murmurate-timeout-ms']));
    response.end(JSON.stringify(answers[request.url]));
  };
  const nodes = [await listen(t, refuse), await listen(t, refuse)];
  const client = connect(t, nodes, { failureMode: 'allow', retryChecks: true });
  const app = await listen(t, express().use(expressMiddleware({ client })));

  const { status, headers } = await fetch(`http://${app.address}`);
  assert.deepEqual([status, headers.get('retry-after')], [503, '1']);
  assert.equal((await client.check({ policy: 'api', key: 'k' })).allowed, false);
  assert.deepEqual(timeouts, [PATIENCE_MS / 2, PATIENCE_MS / 2]);
});
