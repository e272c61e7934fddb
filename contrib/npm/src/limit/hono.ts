import { NOWHERE, subtreeAddress, type Address } from './lasting.js';
import { rankOf } from './rank.js';
import type { UnnamedLimit } from './unnamed.js';

interface Handler {
  /** What Hono has wrapped, for an application in `route` that has an error handler of its own. */
  __COMPOSED_HANDLER?: Handler;
}

/** Hono has one for each handler. The path has the prefixes of `route`. */
interface Route {
  method: string;
  path: string;
  handler: object;
}

export interface RoutedRequest {
  /** In the order in which they were added. The functions in hono/route fail if this package requires Hono and the application imports it. */
  matchedRoutes: Route[];
  routeIndex: number;
}

/** The limit of each middleware that needs default names. */
export const limits = new WeakMap<object, UnnamedLimit>();

/** The counter of each route whose handler is a limit's middleware. */
const counters = new WeakMap<Route, string>();

/** Names the counter of the method and pattern for which a limit's middleware is running. */
export function honoCounter(limit: UnnamedLimit, { matchedRoutes, routeIndex }: RoutedRequest): string {
  const route = matchedRoutes[routeIndex];
  if (!limit.application) return limit.nameByOrigin(route ? `${route.method} ${route.path}` : 'not found');
  if (!route) return limit.nameByCreation(NOWHERE);
  if (limitOf(route.handler) !== limit) return limit.nameByCreation(addressOf(route));

  let counter = counters.get(route);
  if (counter === undefined) {
    const address = addressOf(route);
    // Routes with one method and pattern match the same requests, so all that tie are in the list.
    const identity = limit.identityAt(address);
    const tied = matchedRoutes.filter((other) => limitOf(other.handler)?.identityAt(addressOf(other)) === identity);
    counter = limit.nameByAddress(address, rankOf(tied.indexOf(route), tied.length));
    counters.set(route, counter);
  }
  return counter;
}

function limitOf(handler: Handler): UnnamedLimit | undefined {
  const inner = handler.__COMPOSED_HANDLER;
  return inner ? limitOf(inner) : limits.get(handler);
}

function addressOf({ method, path }: Route): Address {
  if (method === 'ALL' && path.endsWith('/*')) return subtreeAddress(path.slice(0, -1));
  // Hono tells "/a/" from "/a", and no request shows both, so the slash must stay.
  return { method: method === 'ALL' ? '' : method, pattern: path };
}
