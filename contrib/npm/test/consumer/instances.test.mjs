// Separate processes agree on the default names of counters.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { startNode } from 'murmurate';

import { runNode, writeFiles } from './harness.mjs';

/** Deploys a service that loads its routes when they are requested. Both have the same code, and use one helper. */
function deploy({ name, count, padding = '' }) {
  const route = `${padding}import { limited } from './helper.mjs';
    export const GET = limited(() => new Response());`;
  const directory = writeFiles({
    'package.json': JSON.stringify({ name }),
    'helper.mjs': `${padding}import { fetchHandler } from 'murmurate';
      export const limited = (handler) => fetchHandler(handler, { limit: '${count}/h', key: () => 'ann' });`,
    'a.mjs': route,
    'b.mjs': route,
    'main.mjs': `for (const route of process.argv.slice(2)) {
        const { GET } = await import('./' + route + '.mjs');
        const response = await GET(new Request('http://app.test/'));
        console.log(${count} - response.headers.get('ratelimit-remaining'));
      }`,
  });
  return async (...routes) => {
    const { stdout } = await runNode([join(directory, 'main.mjs'), ...routes]);
    return stdout.trim().split('\n').map(Number);
  };
}

test('counters survive another directory, order of loading, line and count, and belong to one service', async (t) => {
  const node = await startNode();
  t.after(node.close);
  const first = deploy({ name: 'shop', count: 10 });
  const edited = deploy({ name: 'shop', count: 20, padding: '\n\n' });
  const otherService = deploy({ name: 'blog', count: 10 });
  assert.deepEqual(await first('a', 'a', 'b'), [1, 2, 1]);
  assert.deepEqual(await edited('b', 'a'), [2, 3]);
  assert.deepEqual(await otherService('a'), [1]);
});
