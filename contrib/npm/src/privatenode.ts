import cluster from 'node:cluster';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import { Client } from './client.js';
import { closeDefaultClient } from './defaultclient.js';
import { outdateAllDenials } from './deniedcache.js';
import { MurmurateError } from './errors.js';
import { NodeProcess } from './nodeprocess.js';
import { isObject } from './transport.js';
import { variable } from './variable.js';

export interface NodeOptions {
  /** A configuration file with policies. Its listeners, cluster, tokens, webhook and data directory are ignored. */
  config?: string | URL | undefined;
}

/** A node that `startNode` has started. */
export interface PrivateNode {
  /** The node's URL. */
  readonly address: string;
  readonly client: Client;
  /** Clears the counters of every `limit`, store and policy. */
  readonly reset: () => Promise<void>;
  /** Stops the node, and points the default client back to where it was. In a cluster's worker, it only closes `client`. */
  readonly close: () => Promise<void>;
}

/**
 * Tells workers of their primary's node. MURMURATE_SERVER alone could be a real cluster, which
 * `reset` must never reach. The underscore keeps a daemon from reading the variable as a setting.
 */
const PRIVATE_VARIABLE = '_MURMURATE_PRIVATE_NODE';
const RESET_TIMEOUT_MS = 10_000;

type Variables = Record<string, string | undefined>;

/** The variables of each running node, oldest first, and those that the first one replaced. */
const running: Variables[] = [];
let original: Variables = {};

/**
 * Starts a node on a free loopback port, for development or a test. While it runs, all middleware without a
 * `client` uses it, also in child processes. It ends with this process, and does not keep it alive.
 *
 * In a worker of node:cluster, it returns the node that the primary has started.
 */
export async function startNode(options: NodeOptions = {}): Promise<PrivateNode> {
  const configFile = configFileOf(options);
  if (cluster.isWorker) return connect(primaryAddress());

  const daemon = new NodeProcess(configFile);
  const address = await daemon.ready();
  const withdraw = announce(address);
  return connect(address, async () => {
    await withdraw();
    await daemon.stop();
  });
}

/** @internal Reports whether a client uses a node that this process or its parent has started with `startNode`. */
export function isPrivate(client: Client): boolean {
  return isPrivateAddress(client.cluster);
}

/** @internal Is `isPrivate` for an address. */
export function isPrivateAddress(address: string): boolean {
  const addresses = [variable(PRIVATE_VARIABLE), ...running.map((variables) => variables[PRIVATE_VARIABLE])];
  return addresses.includes(address);
}

function configFileOf(options: unknown): string | undefined {
  const example = "as in startNode({ config: 'murmurate.yaml' })";
  if (!isObject(options) || options instanceof URL) throw new TypeError(`expected options, ${example}`);
  const unknown = Object.keys(options).find((name) => name !== 'config');
  if (unknown !== undefined) throw new TypeError(`unknown option ${unknown}: expected config, ${example}`);

  const { config } = options;
  if (config === undefined) return undefined;
  if (config instanceof URL) return fileURLToPath(config);
  if (typeof config !== 'string' || config === '') throw new TypeError(`config: expected the path of a file, ${example}`);
  return config;
}

function primaryAddress(): string {
  const address = process.env[PRIVATE_VARIABLE];
  if (address) return address;
  throw new MurmurateError(
    'each worker would count alone with a node of its own: await startNode() in the primary before cluster.fork(), or run "npx murmurate serve"',
  );
}

function connect(address: string, stop?: () => Promise<void>): PrivateNode {
  const client = new Client({ addresses: address });
  let closed: Promise<void> | undefined;
  return {
    address,
    client,
    async reset() {
      // Another node may have the port by now.
      if (closed) throw new MurmurateError('the private node is closed');
      await resetAll(address).finally(outdateAllDenials);
    },
    close() {
      closed ??= client.close().then(stop);
      return closed;
    },
  };
}

async function resetAll(address: string): Promise<void> {
  await call(address, 'DELETE', '/v1/counters/inline');
  const { policies } = (await call(address, 'GET', '/v1/policies')) as { policies: { name: string }[] };
  for (const { name } of policies) await call(address, 'POST', '/v1/reset', { policy: name, all: true });
}

/** Avoids the global fetch and agent, which tests often replace. */
async function call(address: string, method: string, path: string, body?: object): Promise<unknown> {
  const options = { method, agent: false, signal: AbortSignal.timeout(RESET_TIMEOUT_MS) };
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const outgoing = request(address + path, options, resolve);
      outgoing.on('error', reject);
      outgoing.end(body && JSON.stringify(body));
    });
    const answer = await text(response);
    if (response.statusCode !== 200) throw new Error(answer);
    return JSON.parse(answer);
  } catch (cause) {
    throw new MurmurateError(`cannot reset the private node: ${(cause as Error).message}`, { cause });
  }
}

/** Points default clients to a node, and returns a function that undoes it. Nodes may be closed in any order. */
function announce(address: string): () => Promise<void> {
  // The node needs no token, and a deployment's token file is often missing in development.
  const variables = { MURMURATE_SERVER: address, MURMURATE_TOKEN_FILE: undefined, [PRIVATE_VARIABLE]: address };
  if (running.length === 0) {
    original = Object.fromEntries(Object.keys(variables).map((name) => [name, process.env[name]]));
  }
  running.push(variables);
  setVariables(variables);

  return () => {
    running.splice(running.indexOf(variables), 1);
    setVariables(running.at(-1) ?? original);
    // A settlement that missed the node would be repeated for half a minute, and keep a test from ending.
    return closeDefaultClient(address);
  };
}

function setVariables(variables: Variables): void {
  for (const [name, value] of Object.entries(variables)) {
    if (value === undefined) Reflect.deleteProperty(process.env, name);
    else process.env[name] = value;
  }
}
