// The table of requests that the Go and Python middleware also answer.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { test } from 'node:test';

import { admissionOf } from 'murmurate';

import { delivered, frameworks, header, latch, send } from './frameworks.mjs';
import { connect, refusing, startCluster } from './harness.mjs';

const table = JSON.parse(readFileSync('middleware.json', 'utf8'));
const json = (name) => (request) => JSON.parse(header(request, name) ?? 'null');
const escape = (text) => text.replace(/[^\w\s]/g, '\\$&');
const pattern = (text) => new RegExp(`^${text.split('{n}').map(escape).join('\\d+')}$`);

function compare(got, step) {
  assert.equal(got.status, step.status, got.body);
  for (const [name, value] of Object.entries(step.headers)) assert.match(got.headers[name] ?? '', pattern(value));
  for (const name of table.compared_headers) assert.equal(name in got.headers, name in step.headers, name);
  if ('body' in step) assert.match(got.body, pattern(step.body));
  for (const [name, value] of Object.entries(step.json ?? {})) assert.deepEqual(JSON.parse(got.body)[name], value);
}

async function play(t, serve, nodes, { options: { policy, settles, unreachable }, steps }) {
  const client = unreachable ? connect(t, [await refusing(t)], { failureMode: unreachable }) : connect(t, nodes);
  const key = (request) => header(request, 'x-test-key');
  const options = {
    client,
    policy,
    settle: settles,
    key,
    attributes: json('x-test-attributes'),
    charge: json('x-test-estimate'),
  };
  const held = [];
  let entered;
  let released = latch();
  const app = await serve(t, [options], async (request, body) => {
    const report = json('x-test-report')(request);
    if (report) admissionOf(request).report(report);
    entered.open();
    if (header(request, 'x-test-hold')) await released;
    return `ok${body}`;
  });
  for (const step of steps) {
    if (step.release) {
      released.open();
      await Promise.all(held);
      released = latch();
    }
    await delivered(client);
    entered = latch();
    const done = send(app, step.request).then((got) => compare(got, step));
    if (step.hold) held.push(done);
    await (step.hold ? Promise.race([entered, done]) : done);
  }
}

for (const [name, serve] of Object.entries(frameworks)) {
  test(`${name} answers the shared table`, async (t) => {
    const nodes = await startCluster(t, 1, { ...table.config, node: { data_dir: resolve(mkdtempSync('data-')) } });
    for (const entry of table.cases) await t.test(entry.name, (t) => play(t, serve, nodes, entry));
  });
}
