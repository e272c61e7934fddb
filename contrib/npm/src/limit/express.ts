import type { IncomingMessage } from 'node:http';

import { expressOf, serverOf } from '../upgradewarning.js';
import { Tree, type Handle, type Layer, type Place, type Route } from './expresstree.js';
import type { UnnamedLimit } from './unnamed.js';

/** Bounds the search for the part of a path that enclosing applications have taken. */
const MAX_OUTER_SEGMENTS = 16;

interface Application {
  /** Express 4, in which reading `router` throws. */
  _router?: Handle;
  router?: Handle;
  parent?: Application;
  /** The pattern at which the application is mounted. */
  path(): string;
}

interface RoutedRequest extends IncomingMessage {
  app?: Application;
  route?: Route;
  next?: unknown;
  baseUrl?: string;
  path?: string;
}

/** Names the counter of the route or mount at which Express has called a limit's middleware with `next`. */
export function expressCounter(limit: UnnamedLimit, request: RoutedRequest, next: unknown): string {
  const { app } = request;
  const router = app?._router ?? app?.router;
  if (!app || !router) return limit.nameByOrigin('app');

  const tree = Tree.of(router);
  const route = runningRoute(request, next);
  const nested = isNested(app, request);
  const onRoute = route ? tree.placesOfLimit(limit, route).filter((place) => hasMethod(place, route, request)) : [];
  const places = onRoute.length > 0 ? onRoute : tree.placesOfLimit(limit);
  const place = choose(places, request, nested);

  if (!place) {
    // One of the application's functions hides the middleware or its router.
    if (!route) return limit.nameByOrigin('app');
    const routePlace = choose(tree.placesOfRoute(route), request, nested);
    return limit.nameByOrigin(routePlace?.label ?? String(route.path), `${app.path()} ${routePlace?.ordinal ?? 0}`);
  }
  if (!nested) return limit.nameAt(place.label, place.ordinal);

  // A nested application cannot see its siblings, which may have the same prefix.
  // One that is mounted on a router does not even know its own.
  const hasFullPattern = app.parent !== undefined && onRoute.length > 0;
  const detail = `${app.path()} ${place.ordinal}`;
  return hasFullPattern ? limit.nameAt(place.label, detail) : limit.nameByOrigin(place.label, detail);
}

/** Express leaves `req.route` set after a route has passed the request on. */
function runningRoute(request: RoutedRequest, next: unknown): Route | undefined {
  const { route } = request;
  // A route gives its handlers a `next` of its own.
  if (!route || next === request.next) return undefined;
  // For HEAD, Express even sets a route that has only other methods.
  const handlesMethod = route.methods._all ?? route.methods[routedMethod(route, request)];
  return handlesMethod ? route : undefined;
}

function routedMethod(route: Route, { method = 'GET' }: RoutedRequest): string {
  const name = method.toLowerCase();
  return name === 'head' && !route.methods.head ? 'get' : name;
}

function hasMethod({ method }: Place, route: Route, request: RoutedRequest): boolean {
  return method === undefined || method === routedMethod(route, request);
}

function isNested(app: Application, request: RoutedRequest): boolean {
  if (app.parent) return true;
  const server = serverOf(request.socket);
  const outermost: object | undefined = server && expressOf(server);
  return outermost !== undefined && outermost !== app;
}

/** The caller spells `baseUrl`, so it only selects among the places, and never leads to a counter of its own. */
function choose(places: Place[], { baseUrl = '', path = '' }: RoutedRequest, nested: boolean): Place | undefined {
  if (places.length <= 1) return places[0];
  for (const base of nested ? suffixesOf(baseUrl) : [baseUrl]) {
    // A regular expression may look at what follows the prefix, or require that nothing does.
    const place = places.find(({ mounts }) => baseOf(mounts, base + path) === base || baseOf(mounts, base) === base);
    if (place) return place;
  }
  return places[0];
}

/** Returns "/a/b", "/b" and "" for "/a/b". */
function suffixesOf(path: string): string[] {
  const starts = [...path.matchAll(/\/|$/g)].slice(0, MAX_OUTER_SEGMENTS);
  return starts.map(({ index }) => path.slice(index));
}

/** Returns the `baseUrl` that Express would set after these mounts, or undefined if they do not match. */
function baseOf(mounts: Layer[], path: string): string | undefined {
  let base = '';
  for (const layer of mounts) {
    const prefix = matchedPrefix(layer, path.slice(base.length) || '/');
    if (prefix === undefined) return undefined;
    base += prefix.replace(/\/$/, '');
  }
  return base;
}

function matchedPrefix(layer: Layer, path: string): string | undefined {
  // Older routers store the result in the layer, which other requests are using.
  const scratch = Object.create(layer) as Layer;
  try {
    const match = scratch.match(path);
    if (!match) return undefined;
    return match === true ? scratch.path : match.path;
  } catch {
    return undefined; // a parameter has a malformed escape
  }
}
