import { Client } from './client.js';
import { connectByEnvironment, serverVariable } from './environment.js';

const HOW_TO_START = 'Start a node with "npx murmurate serve" or startNode(), or set MURMURATE_SERVER to the addresses of your nodes';

/** By the value of MURMURATE_SERVER. After it changes, requests in flight still settle through the earlier client. */
const clients = new Map<string, Client>();

/** Returns the client of middleware that was given none. It follows MURMURATE_SERVER, which `startNode` changes. */
export function defaultClient(): Client {
  const server = serverVariable();
  let client = clients.get(server);
  if (!client) {
    client = connectByEnvironment(undefined, (addresses, token) => new Client({ addresses, token }));
    client.advice = `. ${HOW_TO_START}`;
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
