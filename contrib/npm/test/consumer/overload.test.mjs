import assert from 'node:assert/strict';
import { test } from 'node:test';

import express from 'express';
import { expressMiddleware } from 'murmurate';

import { connect, listen, PATIENCE_MS } from './harness.mjs';

const decision = { allowed: false, remaining: 0, source: 'fail_closed', retry_after_ms: 1000, limits: [], cause: 'a_future_cause' };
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

test('a check that a node has no memory for is denied, although the failure mode is allow', async (t) => {
  const detail = 'the node has no memory left for requests: retry; nothing was charged';
  const problem = JSON.stringify({ status: 503, detail, cause: 'a_future_cause' });
  const full = await listen(t, (_, response) => response.writeHead(503).end(problem));
  const client = connect(t, [full], { failureMode: 'allow', onError() {} });
  const { allowed, source, error } = await client.check({ policy: 'api', key: 'k' });
  assert.deepEqual([allowed, source, error.maybeApplied], [false, 'fail_closed', false]);
});
