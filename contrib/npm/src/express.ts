import type { IncomingMessage, ServerResponse } from 'node:http';

import { Gate } from './gate.js';
import { expressCounter } from './limit/express.js';
import { limits } from './limit/expresstree.js';
import { UnnamedLimit } from './limit/unnamed.js';
import { admit, mergeHeaders } from './nodehttp.js';
import type { FrameworkRequest } from './noderequest.js';
import type { MiddlewareOptions } from './options.js';
import { relativePaths, splitTarget, type Paths } from './paths.js';
import { isObject } from './transport.js';
import { warnOfUpgrades, watchExpressServers } from './upgradewarning.js';

type ExpressRequest = IncomingMessage & FrameworkRequest & { baseUrl?: string; path?: string };
type Next = (error?: unknown) => void;

/** A request whose handshake express-ws has completed before it runs the middleware. */
interface Upgraded {
  ws: { close(code: number, reason: string): void };
  res: ServerResponse;
}

/** What express-ws appends to a path. */
const WEBSOCKET_SUFFIX = /\/\.websocket$/;
/** A target whose path Express takes as it is, so that the slow getter `req.path` is not needed. */
const PLAIN_TARGET = /^\/[^\s#]*$/;
/** The WebSocket close code for a refusal. */
const TRY_AGAIN_LATER = 1013;

/** Returns Express middleware that applies a `limit`, or else the nodes' policies. */
export function expressMiddleware<R extends IncomingMessage & FrameworkRequest>(
  options: MiddlewareOptions<[request: R]> = {},
): (request: R, response: ServerResponse, next: Next) => void {
  const gate = new Gate(options);
  const limit = UnnamedLimit.of(options, expressMiddleware);
  // Nobody expects the limit of a route to cover WebSockets, but a policy may be meant to.
  const appliesPolicies = options.limit === undefined;
  if (appliesPolicies) watchExpressServers();

  const middleware = (request: R, response: ServerResponse, next: Next): void => {
    // On a route of express-ws, the arguments are the WebSocket and the request.
    const upgraded = [request, response].find(isUpgraded) as R | undefined;
    const placed = limit ? gate.named(expressCounter(limit, upgraded ?? request, next)) : gate;
    if (upgraded) {
      limitWebSocket(placed, upgraded, next).catch(next);
      return;
    }
    if (appliesPolicies) warnOfUpgrades(request.socket);
    limitRequest(placed, request, response, next).catch(next);
  };
  if (limit) limits.set(middleware, limit);
  return middleware;
}

function isUpgraded(request: object): boolean {
  return 'ws' in request && isObject(request.ws) && 'wsHandled' in request;
}

async function limitRequest<R extends ExpressRequest>(
  gate: Gate<[R]>,
  request: R,
  response: ServerResponse,
  next: Next,
): Promise<void> {
  const verdict = await admit(gate, request, request, response, pathsOf(request));
  if (response.headersSent) return; // by another middleware, such as a timeout
  for (const [name, value] of mergeHeaders(verdict, response)) response.setHeader(name, value);
  if (verdict.allowed) {
    next();
    return;
  }
  response.statusCode = verdict.status;
  response.end(Buffer.from(verdict.body ?? ''));
}

async function limitWebSocket<R extends ExpressRequest>(gate: Gate<[R]>, request: R, next: Next): Promise<void> {
  const { ws, res } = request as R & Upgraded;
  const { sent, routed, others } = pathsOf(request);
  const trim = (path: string): string => path.replace(WEBSOCKET_SUFFIX, '') || '/';
  const paths = { sent: trim(sent), routed: trim(routed), others: others.map(trim) };

  // Messages that are read before the handler listens would be lost.
  request.socket.pause();
  const verdict = await admit(gate, request, request, res, paths).finally(() => request.socket.resume());
  if (verdict.allowed) next();
  else ws.close(TRY_AGAIN_LATER, String(verdict.status));
}

function pathsOf(request: ExpressRequest): Paths {
  const { url = '/', originalUrl = url, baseUrl = '' } = request;
  const sent = splitTarget(originalUrl).path;
  const { path } = splitTarget(url);
  const relative = PLAIN_TARGET.test(url) ? path : (request.path ?? path);
  // Express gives the mount point itself the relative path "/".
  const isMountPoint = relative === '/' && sent === baseUrl;
  const routed = isMountPoint ? sent : baseUrl + relative;
  return { sent, routed, others: relativePaths(routed, baseUrl) };
}
