import { subscribe } from 'node:diagnostics_channel';
import { Server } from 'node:net';

import { isObject } from './transport.js';

/** The servers whose upgrades are limited, or have been warned of. */
const handled = new WeakSet<Server>();
let watching = false;

export function markUpgradesLimited(server: Server): void {
  handled.add(server);
}

/** Logs once if the server of a connection accepts upgrades, which Node.js does not pass to middleware. */
export function warnOfUpgrades(socket: unknown): void {
  const server = serverOf(socket);
  if (!server || handled.has(server) || server.listenerCount('upgrade') === 0) return;
  handled.add(server);
  if (expressOf(server)?.ws) return; // express-ws runs the middleware
  console.error(
    'murmurate: WebSocket upgrades bypass the middleware and are not limited; add limitUpgrades(server, { client })',
  );
}

/** Also warns of an Express server that gets only upgrades, so that its middleware never runs. */
export function watchExpressServers(): void {
  if (watching) return;
  watching = true;
  subscribe('net.server.socket', (message) => {
    const { socket } = message as { socket: unknown };
    const server = serverOf(socket);
    if (server && expressOf(server)) warnOfUpgrades(socket);
  });
}

/** Returns the Express application that a server runs, if any. `request` is the prototype of its requests. */
export function expressOf(server: Server): { request: object; ws?: unknown } | undefined {
  const listeners: object[] = server.listeners('request');
  return listeners.find((app): app is { request: object } => 'handle' in app && 'request' in app);
}

export function serverOf(socket: unknown): Server | undefined {
  return isObject(socket) && socket.server instanceof Server ? socket.server : undefined;
}
