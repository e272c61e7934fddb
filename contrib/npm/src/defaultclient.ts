import { readFileSync } from 'node:fs';

import { Client } from './client.js';
import { MurmurateError } from './errors.js';
import { variable } from './variable.js';

const HOW_TO_START = 'Start a node with "npx murmurate serve" or startNode(), or set MURMURATE_SERVER to the addresses of your nodes';

/** By the value of MURMURATE_SERVER. After it changes, requests in flight still settle through the earlier client. */
const clients = new Map<string, Client>();

/** Returns the client of middleware that was given none. It follows MURMURATE_SERVER, which `startNode` changes. */
export function defaultClient(): Client {
  const server = variable('MURMURATE_SERVER') ?? '';
  let client = clients.get(server);
  if (!client) {
    client = createClient(server);
    clients.set(server, client);
  }
  return client;
}

/** Closes the default client of a node that is about to stop, if it has one. */
export async function closeDefaultClient(server: string): Promise<void> {
  const client = clients.get(server);
  clients.delete(server);
  await client?.close();
}

function createClient(server: string): Client {
  const token = readToken();
  try {
    const client = new Client({ addresses: server || undefined, token });
    client.advice = `. ${HOW_TO_START}`;
    return client;
  } catch (cause) {
    throw new MurmurateError(`check MURMURATE_SERVER and MURMURATE_TOKEN_FILE: ${(cause as Error).message}`, { cause });
  }
}

function readToken(): string | undefined {
  const file = variable('MURMURATE_TOKEN_FILE');
  if (!file) return undefined;
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new MurmurateError(`MURMURATE_TOKEN_FILE: cannot read the token: ${(cause as Error).message}`, { cause });
  }
}
