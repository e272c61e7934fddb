import type { IncomingMessage, ServerResponse } from 'node:http';

import type { ExpressRequestType, ExpressResponseType, Or } from './frameworktypes.js';
import { Gate } from './gate.js';
import { keepTighter, setHeaders } from './headers.js';
import { expressCounter } from './limit/express.js';
import { limits } from './limit/expresstree.js';
import { UnnamedLimit } from './limit/unnamed.js';
import { asFailure, NodeArrival } from './nodehttp.js';
import { trustsAnyProxy, type FrameworkRequest } from './noderequest.js';
import { expectAnswer } from './ondenied.js';
import type { MiddlewareOptions } from './options.js';
import { relativePaths, splitTarget, type Paths } from './paths.js';
import { get } from './property.js';
import { isObject } from './transport.js';
import { isFromSocketIO, markSocketIOLimited, warnOfUpgrades, watchExpressServers } from './upgradewarning.js';

type BaseRequest = IncomingMessage & FrameworkRequest;
type ExpressRequest = BaseRequest & { baseUrl?: string; path?: string };
type Next = (error?: unknown) => void;

export interface ExpressOptions<R = ExpressRequestType<BaseRequest>, S = ExpressResponseType<ServerResponse>>
  extends MiddlewareOptions<[request: R], S> {
  /** Answers a denied request. The response already has its status and the rate limit headers. */
  onDenied?: ((request: R, response: S, next: Next) => unknown) | undefined;
}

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

/** @internal */
export const EXPRESS_PROXIES = {
  advice: "set Express's 'trust proxy' to the number or the addresses of your proxies; outside Express, use the option ip",
  noProxyAdvice: "set Express's 'trust proxy' to false; outside Express, return the socket's address from the option ip",
  addressAdvice: 'give expressMiddleware key or ip',
  trustsAll: trustsAnyProxy,
};

/** Returns Express middleware that applies a `limit`, or else the nodes' policies. */
export function expressMiddleware<R extends BaseRequest = never, S extends ServerResponse = ExpressResponseType<ServerResponse>>(
  options?: ExpressOptions<Or<R, ExpressRequestType<BaseRequest>>, S>,
): (request: Or<R, IncomingMessage>, response: ServerResponse, next: Next) => void;
export function expressMiddleware<R extends BaseRequest>(
  options: ExpressOptions<R, ServerResponse> = {},
): (request: R, response: ServerResponse, next: Next) => void {
  const gate = new Gate(options, EXPRESS_PROXIES);
  const limit = UnnamedLimit.of(options, expressMiddleware);
  // Nobody expects the limit of a route to cover WebSockets, but a policy may be meant to.
  const appliesPolicies = options.limit === undefined;
  if (appliesPolicies) watchExpressServers();

  const middleware = (request: R, response: ServerResponse, next: Next): void => {
    if (typeof next !== 'function') throw new TypeError('expressMiddleware is for Express; in Hono or Koa, use honoMiddleware or koaMiddleware');
    // On a route of express-ws, the arguments are the WebSocket and the request.
    const upgraded = [request, response].find(isUpgraded) as R | undefined;
    const placed = limit ? gate.named(expressCounter(limit, upgraded ?? request, next)) : gate;
    if (upgraded) {
      limitWebSocket(placed, upgraded, next).catch(next);
      return;
    }
    if (isFromSocketIO(request)) markSocketIOLimited(request.socket);
    else if (appliesPolicies) warnOfUpgrades(get(request, 'socket'));
    void limitRequest(placed, request, response, next, options.onDenied);
  };
  if (limit) limits.set(middleware, limit);
  return middleware;
}

function isUpgraded(request: object): boolean {
  return Object.hasOwn(request, 'wsHandled') && 'ws' in request && isObject(request.ws);
}

async function limitRequest<R extends ExpressRequest>(
  gate: Gate<[R]>,
  request: R,
  response: ServerResponse,
  next: Next,
  onDenied: ExpressOptions<R, ServerResponse>['onDenied'],
): Promise<void> {
  try {
    const { verdict } = await gate.enter(new NodeArrival(request, request, response, pathsOf), [request]);
    if (response.headersSent) return; // by another middleware, such as a timeout
    if (verdict.allowed) {
      // This comes first because it changes the response's hidden class, and V8 would look up what setHeader reads again.
      keepTighter(verdict, response);
      setHeaders(verdict, response);
      next();
      return;
    }
    setHeaders(verdict, response);
    const statusBefore = response.statusCode;
    response.statusCode = verdict.status;
    if (!verdict.callsOnDenied) {
      response.end(Buffer.from(verdict.body ?? ''));
      return;
    }
    let isPassedOn = false;
    await onDenied?.(request, response, (error) => {
      isPassedOn = true;
      const letsPass = !error && !response.headersSent;
      if (letsPass) response.statusCode = statusBefore;
      next(error);
    });
    expectAnswer(() => isPassedOn || response.headersSent, "res.send('wait')");
  } catch (error) {
    next(asFailure(error));
  }
}

async function limitWebSocket<R extends ExpressRequest>(gate: Gate<[R]>, request: R, next: Next): Promise<void> {
  const { ws, res } = request as R & Upgraded;
  const { sent, routed, others } = pathsOf(request);
  const trim = (path: string): string => path.replace(WEBSOCKET_SUFFIX, '') || '/';
  const paths = { sent: trim(sent), routed: trim(routed), others: others.map(trim) };

  // Messages that are read before the handler listens would be lost.
  request.socket.pause();
  const arrival = new NodeArrival(request, request, res, () => paths);
  const { verdict } = await gate.enter(arrival, [request]).finally(() => request.socket.resume());
  if (verdict.allowed) next();
  else ws.close(TRY_AGAIN_LATER, String(verdict.status));
}

function pathsOf(request: ExpressRequest): Paths {
  const url = get(request, 'url') ?? '/';
  const originalUrl = get(request, 'originalUrl') ?? url;
  const baseUrl = get(request, 'baseUrl') ?? '';
  const sent = splitTarget(originalUrl).path;
  const { path } = splitTarget(url);
  const relative = PLAIN_TARGET.test(url) ? path : (request.path ?? path);
  // Express gives the mount point itself the relative path "/".
  const isMountPoint = relative === '/' && sent === baseUrl;
  const routed = isMountPoint ? sent : baseUrl + relative;
  return { sent, routed, others: relativePaths(routed, baseUrl) };
}
