// During a rolling deploy, instances with different releases of the package must derive the same counter names.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { runNode, writeFiles } from './harness.mjs';

for (const program of ['app', 'adapters']) {
  test(`${program}.mjs keeps the counters that it has with the released package`, async () => {
    const directory = writeFiles({ 'package.json': '{ "name": "shop" }', 'main.mjs': readFileSync(`released/${program}.mjs`) });
    const output = await runNode([join(directory, 'main.mjs')]);
    assert.deepEqual(output, { stdout: readFileSync(`released/${program}.txt`, 'utf8'), stderr: '' });
  });
}
