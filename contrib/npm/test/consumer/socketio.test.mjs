// The README's recipe for Socket.IO, with the real server and client.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { pathToFileURL } from 'node:url';

import express from 'express';
import { expressMiddleware, limitUpgrades, startNode } from 'murmurate';
import { Server } from 'socket.io';
import { io as connectTo } from 'socket.io-client';

import { startCounting } from './counters.mjs';
import { send } from './frameworks.mjs';
import { eventually, listen, readmeExample, writeFiles } from './harness.mjs';

const node = await startNode();
after(node.close);
beforeEach(() => node.reset());

const HANDSHAKE = '/socket.io/?EIO=4&transport=polling';

/** The options of each kind of client, and the transport that it ends up with. */
const clients = {
  'a default client, which upgrades': [{}, 'websocket'],
  'a polling client': [{ transports: ['polling'] }, 'polling'],
  'a WebSocket-only client': [{ transports: ['websocket'] }, 'websocket'],
};

function echo(io) {
  io.on('connection', (socket) => socket.on('echo', (text, reply) => reply(text)));
}

async function serveExample(t) {
  const code = `import express from 'express'; const app = express(); ${readmeExample('io.engine.use')}`;
  const { server, io } = await import(pathToFileURL(join(writeFiles({ 'example.mjs': code }), 'example.mjs')));
  echo(io);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => io.close());
  return { address: `127.0.0.1:${server.address().port}` };
}

/** Returns the error of a refused connection. An admitted one reaches `transport`, and exchanges messages over it. */
async function dial(t, { address }, options = {}, transport = 'websocket') {
  const socket = connectTo(`http://${address}`, { forceNew: true, reconnection: false, ...options });
  t.after(() => socket.close());
  const error = await new Promise((resolve) => socket.on('connect', resolve).on('connect_error', resolve));
  if (error) return error;
  await eventually(`the transport ${transport}`, () => socket.io.engine.transport.name === transport);
  for (const text of ['a', 'b', 'c']) assert.equal(await socket.emitWithAck('echo', text), text);
  return undefined;
}

for (const [name, [options, transport]] of Object.entries(clients)) {
  test(`the example counts each connection of ${name} once`, async (t) => {
    const log = t.mock.method(console, 'error');
    const app = await serveExample(t);
    for (let i = 0; i < 10; i++) assert.ifError(await dial(t, app, options, transport));
    const error = await dial(t, app, options, transport);
    assert.equal(error?.type, 'TransportError');
    assert.equal((await send(app, { target: HANDSHAKE })).status, 429);
    assert.equal(log.mock.callCount(), 0);
  });
}

test('no spelling of sid opens a connection past the example', async (t) => {
  const app = await serveExample(t);
  for (let i = 0; i < 10; i++) assert.equal((await send(app, { target: HANDSHAKE })).status, 200);
  for (const query of ['&sid', '&sid=', '&sid=a', '&sid=a&sid=', '&sid=&sid=a', '&sid=a&%73id=', '&SID=a', '&sid[]=a', '#&sid=a', ';sid=a']) {
    const { status } = await send(app, { target: HANDSHAKE + query });
    assert.ok([400, 429].includes(status), `${query}: ${status}`);
  }
});

test('policies count each connection once, and nothing asks for limitUpgrades', async (t) => {
  const log = t.mock.method(console, 'error');
  const { client, used } = await startCounting(t, [{ name: 'connections', match: { path: '/socket.io/' }, key: ['ip'] }]);
  const app = await listen(t, express().use(expressMiddleware({ client })));
  const io = new Server(app.server);
  t.after(() => io.close());
  echo(io);
  io.engine.use(expressMiddleware({ client, skip: (req) => req.url.includes('&sid=') }));
  for (const [options, transport] of Object.values(clients)) assert.ifError(await dial(t, app, options, transport));
  await send(app, { target: '/' });
  assert.equal(await used('connections', '127.0.0.1'), 3);
  assert.equal(log.mock.callCount(), 0);
});

test('limitUpgrades logs once that it does not limit Socket.IO', async (t) => {
  const log = t.mock.method(console, 'error', () => undefined);
  const app = await listen(t, express());
  const io = new Server(app.server);
  t.after(() => io.close());
  echo(io);
  limitUpgrades(app.server, { limit: '10/min', name: 'upgrades' });
  assert.ifError(await dial(t, app));
  assert.ifError(await dial(t, app));
  assert.equal(log.mock.callCount(), 1);
  assert.match(log.mock.calls[0].arguments[0], /Socket.IO connects by polling.*io\.engine\.use/);
});
