import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';

import * as imported from 'murmurate';

import { startCluster } from './harness.mjs';

function run(tool, ...args) {
  const { status, stdout, stderr } = spawnSync(`node_modules/.bin/${tool}`, args, { encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
}

test("the package's types, and those generated from a node, accept right calls and reject wrong ones", async (t) => {
  const [node] = await startCluster(t, 1);
  run('openapi-typescript', `http://${node.address}/openapi.json`, '-o', 'openapi.d.mts');
  run('tsc', '--strict', '--noEmit', '--module', 'node16', '--lib', 'es2022', 'bodies.mts', 'callbacks.mts', 'esm.mts', 'commonjs.cts');
});

test('import and require give the same classes', () => {
  const required = createRequire(import.meta.url)('murmurate');
  const names = ['Client', 'IncompleteUsageError', 'MurmurateError', 'MurmurateStore', 'RefusedError', 'UnavailableError'];
  names.push('admissionOf', 'expressMiddleware', 'fastifyHook', 'fetchHandler', 'limitUpgrades', 'resetLocalCounts', 'startNode');
  assert.deepEqual(Object.keys(required).sort(), names);
  for (const name of names) assert.equal(imported[name], required[name]);
});

test('the package holds its licence and no sources or tests', () => {
  assert.deepEqual(readdirSync('node_modules/murmurate').sort(), ['LICENSE', 'README.md', 'dist', 'package.json']);
});
