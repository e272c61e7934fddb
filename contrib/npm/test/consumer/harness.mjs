import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createConnection, createServer as createTCPServer } from 'node:net';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { Client } from 'murmurate';

/** Long enough that a busy machine does not cause a timeout. */
export const PATIENCE_MS = 30_000;

export const times = (n, make) => Promise.all(Array.from({ length: n }, (_, i) => make(i)));

export async function eventually(what, holds) {
  const deadline = Date.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await sleep(20);
  }
}

/** Starts a process and returns it with its output up to the line "ready". `t` needs only `after`. */
export async function startProcess(t, command, args, variables = {}) {
  const child = spawn(command, args, { env: { ...process.env, ...variables }, stdio: ['ignore', 'pipe', 'pipe'] });
  const exited = once(child, 'close');
  const kill = () => (child.kill('SIGKILL'), exited);
  t.after(kill);
  let stdout = '';
  let stderr = '';
  child.stderr.on('data', (chunk) => (stderr += chunk));
  for await (const line of createInterface(child.stdout)) {
    stdout += `${line}\n`;
    if (line.startsWith('ready')) return { child, kill, stdout, stderr: () => stderr };
  }
  await exited;
  throw new Error(`${command} exited before it was ready:\n${stdout}${stderr}`);
}

/** Starts real nodes on loopback. JSON is valid YAML. */
export async function startCluster(t, size, config = {}, { disks = false } = {}) {
  const file = join(mkdtempSync('config-'), 'murmurate.yaml');
  const policies = [{ name: 'api', limits: [{ algorithm: 'sliding_log', rate: '100/h' }] }];
  writeFileSync(file, JSON.stringify({ policies, ...config }));
  const nodes = [];
  for (let i = 0; i < size; i++) {
    const ports = ['--http', '--gossip', '--peer'].flatMap((flag) => [flag, '127.0.0.1:0']);
    const seed = i > 0 ? ['--join', nodes[0].gossip] : [];
    const node = await startProcess(t, process.env.E2E_PROGRAM, [
      'serve',
      '--fresh',
      '--config',
      file,
      '--name',
      `n${i}`,
      ...ports,
      ...seed,
      ...(disks ? ['--data-dir', mkdtempSync('data-')] : []),
    ]);
    const address = (kind) => node.stdout.match(new RegExp(`^${kind}\\s.*?(127\\.0\\.0\\.1:\\d+)`, 'm'))[1];
    nodes.push({ ...node, address: address('http'), gossip: address('gossip'), redis: config.redis && address('redis') });
  }
  for (const { address } of size > 1 ? nodes : []) {
    await eventually('all members to be active', async () => {
      const { members } = await (await fetch(`http://${address}/v1/cluster`)).json();
      return members.filter((member) => member.state === 'active' && member.reachable).length === size;
    });
  }
  return nodes;
}

export function connect(t, targets, options = {}) {
  const addresses = targets.map(({ address }) => address);
  const client = new Client({ addresses, timeoutMs: PATIENCE_MS, failureMode: 'throw', ...options });
  t.after(() => client.close());
  return client;
}

/** Serves a request handler, such as an Express app, on loopback. */
export async function listen(t, handler) {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = () => (server.close(), server.closeAllConnections());
  t.after(close);
  return { address: `127.0.0.1:${server.address().port}`, close, server };
}

/**
 * Returns an address that refuses connections, unless the test listens on it. The address is the
 * local end of a connection, so the kernel gives its port to no other socket until the test ends.
 */
export async function refusing(t) {
  const host = '127.0.0.1';
  const server = createTCPServer().listen(0, host);
  await once(server, 'listening');
  const holder = createConnection({ host, port: server.address().port, localAddress: host });
  await once(holder, 'connect');
  t.after(() => {
    holder.destroy();
    server.close();
  });
  return { address: `${host}:${holder.localPort}`, port: holder.localPort };
}

/** Forwards to a node and counts POSTs. Once the node has answered, `reply` decides what the caller gets. */
export async function proxy(t, node, reply = (response, status, text) => response.writeHead(status).end(text)) {
  const seen = { posts: 0 };
  const server = await listen(t, async (request, response) => {
    const body =
      request.method === 'POST' ? (seen.posts++, (await request.setEncoding('utf8').toArray()).join('')) : undefined;
    const answer = await fetch(`http://${node.address}${request.url}`, { method: request.method, body });
    reply(response, answer.status, await answer.text());
  });
  return Object.assign(seen, server);
}

/** Writes files to a new directory, from which they can import the project's packages. */
export function writeFiles(files) {
  const directory = resolve(mkdtempSync('files-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

/** Runs Node.js until it exits by itself, and returns its output. It rejects unless the status is 0. */
export function runNode(args, variables = {}) {
  // With NODE_TEST_CONTEXT, a child that uses node:test would report in the runner's binary format.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, ...variables };
  return promisify(execFile)(process.execPath, args, { env, timeout: PATIENCE_MS });
}

/** Returns the first example in the package's README that contains `text`. */
export function readmeExample(text) {
  const blocks = readFileSync('node_modules/murmurate/README.md', 'utf8').matchAll(/```[jt]s\n(.*?)```/gs);
  return [...blocks].find(([, code]) => code.includes(text))[1];
}
