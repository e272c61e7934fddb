// The README's example of @nestjs/throttler over the Redis listener.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { transform } from 'esbuild';

import { readmeExample, startCluster, times, writeFiles } from './harness.mjs';

/** Starts an instance of the example that counts at a node, and returns the URL of its login. */
async function serveExample(t, adapter, node) {
  const source = readmeExample('ThrottlerGuard').replace('127.0.0.1:6379', node.redis);
  const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
  const { code } = await transform(source, { loader: 'ts', tsconfigRaw });
  const { AppModule } = await import(pathToFileURL(join(writeFiles({ 'example.mjs': code }), 'example.mjs')));
  const app = await NestFactory.create(AppModule, adapter, { logger: ['error'] });
  t.after(() => app.close());
  await app.listen(0, '127.0.0.1');
  return `${await app.getUrl()}/login`;
}

test('instances of the throttler example admit five logins in all', async (t) => {
  const nodes = await startCluster(t, 2, { redis: { listen: '127.0.0.1:0' } });

  // The subtest closes the instances while their nodes still run.
  await t.test('on Express and on Fastify', async (t) => {
    const urls = [await serveExample(t, new ExpressAdapter(), nodes[0]), await serveExample(t, new FastifyAdapter(), nodes[1])];
    const responses = await times(12, (i) => fetch(urls[i % 2], { method: 'POST' }));
    const statuses = responses.map(({ status }) => status).sort();
    assert.deepEqual(statuses, [...Array(5).fill(201), ...Array(7).fill(429)]);
    assert.match(responses.find(({ status }) => status === 429).headers.get('retry-after'), /^\d+$/);
  });
});
