// Runs the README's examples of the option limit and of startNode.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { startNode } from 'murmurate';

import { send } from './frameworks.mjs';
import { listen, readmeExample, runNode, startCluster, writeFiles } from './harness.mjs';

const FIVE_OF_SIX = [200, 200, 200, 200, 200, 429];
const expressApp = readmeExample('export const app = express()');

function load(code) {
  return import(pathToFileURL(join(writeFiles({ 'example.mjs': code }), 'example.mjs')));
}

async function sixTimes(request) {
  const statuses = [];
  while (statuses.length < 6) statuses.push(await request());
  return statuses;
}

test('the example test passes against the Express example', async () => {
  const directory = writeFiles({ 'app.mjs': expressApp, 'example.mjs': readmeExample('node:test') });
  const { stdout } = await runNode(['--test-reporter=tap', join(directory, 'example.mjs')]);
  assert.match(stdout, /# pass 1\n/);
});

test('the examples for Fastify, fetch handlers and stacked limits', async (t) => {
  const node = await startNode();
  t.after(node.close);

  const { app } = await load(readmeExample('Fastify()'));
  assert.deepEqual(await sixTimes(async () => (await app.inject({ method: 'POST', url: '/login' })).statusCode), FIVE_OF_SIX);

  const { POST } = await load(readmeExample('x-real-ip'));
  const from = async (ip) => (await POST(new Request('http://app.test/', { headers: { 'x-real-ip': ip } }))).status;
  assert.deepEqual(await sixTimes(() => from('192.0.2.1')), FIVE_OF_SIX);
  assert.equal(await from('192.0.2.2'), 200);

  const stacked = await load(`${expressApp}
    function authenticate(req, res, next) { req.user = { id: 7 }; next(); }
    const sendMail = (req, res) => res.end();
    ${readmeExample("name: 'mail'")}`);
  const server = await listen(t, stacked.app);
  const post = async (target) => (await send(server, { method: 'POST', target })).status;
  assert.deepEqual(await sixTimes(() => post('/api/invite')), FIVE_OF_SIX);
  assert.equal(await post('/api/share'), 429);
});

test('instances of the Express example share their limit through a cluster', async (t) => {
  const main = `import { app } from './app.mjs';
    const server = app.listen(0, '127.0.0.1', async () => {
      const url = 'http://127.0.0.1:' + server.address().port + '/login';
      for (let i = 0; i < 3; i++) console.log((await fetch(url, { method: 'POST' })).status);
      server.close();
    });`;
  let output = '';
  for (const { address } of await startCluster(t, 2)) {
    const directory = writeFiles({ 'app.mjs': expressApp, 'main.mjs': main });
    output += (await runNode([join(directory, 'main.mjs')], { MURMURATE_SERVER: `http://${address}` })).stdout;
  }
  assert.deepEqual(output.trim().split('\n').map(Number), FIVE_OF_SIX);
});
