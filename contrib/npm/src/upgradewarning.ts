import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';
import { Server } from 'node:net';

import { splitTarget } from './paths.js';
import { isObject } from './transport.js';

/** The servers whose upgrades are limited, or have been warned of. */
const handled = new WeakSet<Server>();
/** The servers whose Socket.IO connections are limited, or have been warned of. */
const handledSocketIO = new WeakSet<Server>();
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
    'murmurate: WebSocket upgrades bypass the middleware and are not limited; add limitUpgrades(server, { client }), ' +
      'unless they are those of Socket.IO, which needs the middleware in io.engine.use',
  );
}

/** Whether Socket.IO has passed the request to a middleware. Only warnings depend on this guess. */
export function isFromSocketIO(request: object): boolean {
  return '_query' in request;
}

/** Socket.IO runs its middleware for both polling and upgrades. */
export function markSocketIOLimited(socket: unknown): void {
  const server = serverOf(socket);
  if (!server) return;
  handled.add(server);
  handledSocketIO.add(server);
}

/** Logs once if an upgrade belongs to a Socket.IO session, which has begun by polling and can do without the upgrade. */
export function warnOfPolling({ url = '/', socket }: IncomingMessage): void {
  const server = serverOf(socket);
  if (!server || handledSocketIO.has(server)) return;
  const query = new URLSearchParams(splitTarget(url).query);
  if (!query.has('EIO') || !query.has('sid')) return;
  handledSocketIO.add(server);
  console.error(
    "murmurate: Socket.IO connects by polling, which limitUpgrades does not limit; use io.engine.use as in the package's README",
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
