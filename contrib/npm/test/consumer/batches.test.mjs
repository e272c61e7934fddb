import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

import { fetchHandler } from 'murmurate';

import { connect, listen, proxy, startCluster, times } from './harness.mjs';

/** Sends a request through the middleware, and returns its status and what remains of the limit. */
async function visit(client, key, options = {}) {
  const handler = fetchHandler(() => new Response(), { client, key: () => key, ...options });
  const { status, headers } = await handler(new Request('http://127.0.0.1/'));
  return `${status} ${headers.get('ratelimit-remaining')}`;
}

test('concurrent admissions', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  const [node] = await startCluster(t, 1);

  /** Forwards to the node, except for the requests that `intercept` answers. */
  const gateway = (t, intercept) =>
    listen(t, async (request, response) => {
      const body = await text(request);
      intercept(request.url, body, response);
      if (response.writableEnded) return;
      const answer = await fetch(`http://${node.address}${request.url}`, { method: 'POST', body });
      response.writeHead(answer.status).end(await answer.text());
    });

  await t.test('share a request, and each gets its own answer', async (t) => {
    const counting = await proxy(t, node);
    const client = connect(t, [counting]);
    const answers = await times(10, (i) => visit(client, `own${i}`, { charge: () => ({ cost: i + 1 }) }));
    answers.forEach((answer, i) => assert.equal(answer, `200 ${99 - i}`));
    assert.equal(counting.posts, 1);
  });

  await t.test('keep their async context', async (t) => {
    const context = new AsyncLocalStorage();
    const handler = fetchHandler(() => Response.json(context.getStore()), { client: connect(t, [node]) });
    const responses = await times(3, (i) => context.run(i, handler, new Request('http://127.0.0.1/')));
    assert.deepEqual(await times(3, (i) => responses[i].json()), [0, 1, 2]);
  });

  await t.test('get the same answers as alone, beside a bad one', async (t) => {
    const client = connect(t, [node]);
    const badCalls = [['k', { policy: 'absent' }], ['k', { charge: () => ({ cost: -1 }) }], [{ not: 'text' }], ['k'.repeat(2 << 20)]];
    for (const [i, bad] of badCalls.entries()) {
      const alone = await visit(client, ...bad);
      const answers = await Promise.all([visit(client, `a${i}`), visit(client, ...bad), visit(client, `b${i}`)]);
      assert.deepEqual(answers, ['200 99', alone, '200 99']);
    }
  });

  await t.test('are limited exactly by a node that has no memory for large calls', async (t) => {
    const problem = { status: 503, detail: 'the node has no memory left for requests: nothing was charged' };
    let refusals = 0;
    const full = await gateway(t, (_, body, response) => {
      if (body.length <= 3500) return;
      refusals++;
      response.writeHead(503).end(JSON.stringify(problem));
    });
    const client = connect(t, [full]);
    const answers = await times(151, (i) => visit(client, i === 70 ? 'k'.repeat(5000) : 'crowd'));
    const count = (status) => answers.filter((answer) => answer.startsWith(status)).length;
    assert.deepEqual(['200', '429', '503'].map(count), [100, 50, 1]);
    assert.equal(refusals, 1, 'only the large call depends on free memory');
  });

  for (const [key, status, refusal] of [
    ['a proxy that answers with a problem', 404, '{"status":404,"detail":"no such route"}'],
    ['a proxy that lists the routes', 403, '<h1>Forbidden</h1>'],
  ]) {
    await t.test(`go singly to ${key}`, async (t) => {
      let batches = 0;
      const selective = await gateway(t, (path, _, response) => {
        if (path !== '/v1/admit/batch') return;
        batches++;
        response.writeHead(status).end(refusal);
      });
      const client = connect(t, [selective]);
      await times(2, () => visit(client, key));
      const answers = await times(2, () => visit(client, key));
      assert.deepEqual(answers.sort(), ['200 96', '200 97']);
      assert.equal(batches, 1);
    });
  }

  for (const [settle, status] of [
    [false, /^503/],
    [true, /^200/],
  ]) {
    await t.test(`are charged once if their answer is lost, with settle: ${settle}`, async (t) => {
      const lossy = await proxy(t, node, (response, _, body) => (lossy.posts === 1 ? response.destroy() : response.end(body)));
      const client = connect(t, [lossy, lossy], { failureMode: 'deny' });
      const key = `lost-${settle}`;
      for (const answer of await times(3, () => visit(client, key, { settle }))) assert.match(answer, status);
      assert.equal(await visit(client, key), '200 96');
    });
  }
});
