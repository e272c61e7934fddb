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
    const variables = { MURMURATE_SERVER: `http://${address}`, MURMURATE_APPLICATION: 'shop' };
    const { stdout, stderr } = await runNode([join(directory, 'main.mjs')], variables);
    assert.equal(stderr, '');
    output += stdout;
  }
  assert.deepEqual(output.trim().split('\n').map(Number), FIVE_OF_SIX);
});

test('the examples log no warning on a shared node', async (t) => {
  const [{ address }] = await startCluster(t, 1);
  const serve = "const server = app.listen(0, '127.0.0.1'); await once(server, 'listening');";
  const post = (path) => `show(await fetch('http://127.0.0.1:' + server.address().port + '${path}', { method: 'POST' }));`;
  const stubs = 'function authenticate(req, res, next) { req.user = { id: 7 }; next(); } const sendMail = (req, res) => res.end();';
  const snippets = ["name: 'mail'", "'/reports'", "'5/15min'", "'/search'"].map(readmeExample);
  const paths = ['/login', '/api/invite', '/reports', '/search'];
  const programs = [
    [expressApp, stubs, ...snippets, serve, ...paths.map(post), 'server.close();'],
    [readmeExample('new Koa()'), serve, post('/login'), 'server.close();'],
    [readmeExample('Fastify()'), "await app.listen({ port: 0, host: '127.0.0.1' }); const { server } = app;", post('/login'), 'await app.close();'],
    [readmeExample('new Hono()'), "show(await app.request('/login', { method: 'POST' }, { incoming: { socket: { remoteAddress: '::1' } } }));"],
    [readmeExample('x-real-ip'), "show(await POST(new Request('http://app.test/', { headers: { 'x-real-ip': '192.0.2.1' } })));"],
  ];
  const prelude = "import { once } from 'node:events'; const show = (response) => console.log(response.headers.get('ratelimit-policy'));";
  for (const parts of programs) {
    const directory = writeFiles({ 'main.mjs': [prelude, ...parts].join('\n') });
    const variables = { MURMURATE_SERVER: `http://${address}`, MURMURATE_APPLICATION: 'shop' };
    const { stdout, stderr } = await runNode([join(directory, 'main.mjs')], variables);
    assert.match(stdout, /^("(shop-|minute).*\n)+$/);
    assert.equal(stderr, '');
  }
});
