// During a rolling deploy, instances with different releases of the package must derive the same counter names.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { runNode, writeFiles } from './harness.mjs';

for (const [release, program] of [['0.4', 'app.mjs'], ['0.5', 'adapters.mjs']]) {
  test(`an application that was written for release ${release} keeps its counters`, async () => {
    const directory = writeFiles({ 'package.json': '{ "name": "shop" }', 'main.mjs': readFileSync(`released/${program}`) });
    const output = await runNode([join(directory, 'main.mjs')]);
    assert.deepEqual(output, { stdout: readFileSync(`released/${release}.txt`, 'utf8'), stderr: '' });
  });
}
