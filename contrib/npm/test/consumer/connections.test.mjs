import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createSecureServer } from 'node:https';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { connect, listen, runNode, times, writeFiles } from './harness.mjs';

const target = { policy: 'api', key: 'k' };
const decision = { allowed: true, remaining: 7, policy: 'é€😀' };
// Here, a response has one character for each byte.
const body = Buffer.from(JSON.stringify(decision)).toString('latin1');
const ok = 'HTTP/1.1 200 OK\r\n';
const sized = `Content-Length: ${body.length}\r\n\r\n${body}`;
const chunked = 'Transfer-Encoding: chunked\r\n\r\n';
const chunk = (data, extension = '') => `${data.length.toString(16)}${extension}\r\n${data}\r\n`;

/** Starts a TCP server that calls `answer` for each POST. `sockets` has the connections that have carried one. */
async function rawServer(t, answer) {
  const sockets = new Set();
  const server = createServer({ noDelay: true }, (socket) => {
    t.after(() => socket.destroy());
    socket.setDefaultEncoding('latin1');
    socket.on('error', () => undefined);
    socket.on('data', (data) => {
      if (!data.toString().startsWith('POST')) return;
      sockets.add(socket);
      answer(socket);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { address: `127.0.0.1:${server.address().port}`, sockets };
}

const valid = {
  'a length': { response: ok + sized, connections: 1 },
  'unusual spelling': { response: `HTTP/1.1 200\r\nX:\r\ncontent-LENGTH:\t0${body.length} \r\n\r\n${body}`, connections: 1 },
  'similar fields': { response: `${ok}X-Content-Length: 1\r\nVia: connection: close \xff\r\n${sized}`, connections: 1 },
  chunks: { response: ok + chunked + chunk(body.slice(0, -4)) + chunk(body.slice(-4)) + chunk(''), connections: 1 },
  'an extension and a trailer': { response: `${ok}${chunked}${chunk(body, ';a="b"')}0\r\nA: b\r\n\r\n`, connections: 1 },
  'an interim response': { response: `HTTP/1.1 103 Early Hints\r\nLink: </>\r\n\r\n${ok}${sized}`, connections: 1 },
  'Connection: close': { response: `${ok}Connection: x, Close\r\nConnection: y\r\n${sized}`, connections: 2 },
  'a short Keep-Alive': { response: `${ok}Keep-Alive: max=9, timeout=1\r\n${sized}`, connections: 2 },
  'HTTP/1.0': { response: `HTTP/1.0 200 OK\r\n${sized}`, connections: 2 },
  'no length': { response: `${ok}\r\n${body}`, connections: 2, ends: true },
};
for (const [name, { response, connections, ends }] of Object.entries(valid)) {
  test(`a response with ${name} is read whole and byte by byte`, async (t) => {
    for (const pieces of [[response], [...response]]) {
      const server = await rawServer(t, async (socket) => {
        for (const piece of pieces) {
          await nextTurn();
          socket.write(piece);
        }
        if (ends) socket.end();
      });
      const client = connect(t, [server]);
      assert.deepEqual(await client.peek(target), decision);
      assert.deepEqual(await client.peek(target), decision);
      assert.equal(server.sockets.size, connections);
    }
  });
}

const invalid = {
  'another protocol': ['-ERR unknown command\r\n', /not valid HTTP/],
  'a folded field': [`${ok}A: b\r\n ${sized}`, /not valid HTTP/],
  'a bare line feed': [`${ok}A: b\n${sized}`, /not valid HTTP/],
  'two lengths': [`${ok}Content-Length: 1\r\n${sized}`, /invalid Content-Length/],
  'a negative length': [`${ok}Content-Length: -1\r\n\r\n`, /invalid Content-Length/],
  'a length and chunks': [`${ok}Content-Length: 1\r\n${chunked}`, /both/],
  compression: [`${ok}Transfer-Encoding: gzip\r\n${chunked}`, /other than chunked/],
  'a bad chunk size': [`${ok}${chunked}0x1\r\n`, /invalid chunk size/],
  'a long chunk': [`${ok}${chunked}1\r\nab\r\n`, /exceeds its size/],
  'no last chunk': [ok + chunked + chunk(body), /closed before the end/],
  'a short body': [ok + sized.slice(0, -1), /closed before the end/],
  'no content': [`HTTP/1.1 204 No Content\r\n${sized}`, /status 204/],
  'endless headers': [ok + 'A: b\r\n'.repeat(20_000), /too large/],
  'an endless body': [`${ok}\r\n${' '.repeat(17 << 20)}`, /too large/],
};
for (const [name, [response, message]] of Object.entries(invalid)) {
  test(`a response with ${name} is an outage`, async (t) => {
    const server = await rawServer(t, (socket) => socket.end(response));
    await assert.rejects(connect(t, [server]).peek(target), { name: 'UnavailableError', maybeApplied: true, message });
  });
}

test('a surplus response is not the answer to the next call', async (t) => {
  const server = await rawServer(t, (socket) => socket.write(ok + sized + ok + sized.replace(':7', ':8')));
  const client = connect(t, [server]);
  assert.deepEqual(await client.peek(target), decision);
  assert.deepEqual(await client.peek(target), decision);
});

const idleEndings = {
  closes: (socket) => socket.end(),
  resets: (socket) => socket.resetAndDestroy(),
  'sends a 408 on': (socket) => socket.write('HTTP/1.1 408 Request Timeout\r\nContent-Length: 0\r\n\r\n'),
};
for (const [name, end] of Object.entries(idleEndings)) {
  test(`no call fails after a proxy ${name} an idle connection`, async (t) => {
    const server = await rawServer(t, (socket) => socket.write(ok + sized));
    const client = connect(t, [server]);
    await client.reset(target);
    const [socket] = server.sockets;
    end(socket);
    await once(socket, 'close');
    await connect(t, [server]).peek(target); // by now, the first client has seen the end too
    assert.deepEqual(await client.reset(target), decision);
  });

  test(`a call that is safe to repeat is repeated if a proxy ${name} a connection as it is reused`, async (t) => {
    let requests = 0;
    const server = await rawServer(t, (socket) => (++requests === 2 ? end(socket) : socket.write(ok + sized)));
    const client = connect(t, [server]);
    await client.peek(target);
    assert.deepEqual(await client.peek(target), decision);
    assert.deepEqual([requests, server.sockets.size], [3, 2]);
  });
}

test('concurrent calls of any size get their own answers, below the path of the address', async (t) => {
  const { address } = await listen(t, async (request, response) => {
    const { key } = await json(request);
    response.end(JSON.stringify({ ...decision, key, url: request.headers.host + request.url }));
  });
  const client = connect(t, [{ address: `http://${address}/a b/` }]);
  await times(8, async (i) => {
    const key = `${i}€`.repeat(5 ** i);
    assert.deepEqual(await client.peek({ ...target, key }), { ...decision, key, url: `${address}/a%20b/v1/peek` });
  });
});

test('a call on a reused connection keeps the process alive, and an idle connection does not', async (t) => {
  const { address } = await rawServer(t, (socket) => socket.write(ok + sized));
  const script = `const client = new (require('murmurate').Client)({ addresses: '${address}', timeoutMs: 600000 });
    client.peek({}).then(() => client.peek({})).then(({ remaining }) => console.log(String(remaining)))`;
  assert.equal((await runNode(['-e', script])).stdout, '7\n');
});

test('TLS checks the name, sends the certificate, and reuses connections and sessions', async (t) => {
  const cwd = writeFiles({});
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout key -out cert';
  execFileSync('openssl', request.split(' '), { cwd, stdio: 'pipe' });
  const [key, cert] = ['key', 'cert'].map((name) => readFileSync(join(cwd, name), 'utf8'));
  const tls = { key, cert, ca: cert };
  const large = { ...decision, policy: '€'.repeat(50_000) };
  const server = createSecureServer({ ...tls, requestCert: true }, (_, response) => response.end(JSON.stringify(large)));
  server.keepAliveTimeout = 0;
  const handshakes = [];
  server.on('secureConnection', (socket) => handshakes.push(socket.isSessionReused() ? 'resumed' : socket.servername));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const at = (host) => [{ address: `${host}:${server.address().port}` }];

  const client = connect(t, at('localhost'), { tls });
  assert.deepEqual(await client.peek(target), large);
  assert.deepEqual(await times(2, () => client.peek(target)), [large, large]);
  assert.deepEqual(handshakes, ['localhost', 'resumed']);
  await connect(t, at('127.0.0.1'), { tls: { ...tls, servername: 'localhost' } }).peek(target);
  await assert.rejects(connect(t, at('127.0.0.1'), { tls }).peek(target), { message: /does not match/, maybeApplied: false });
});
