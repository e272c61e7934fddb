import type { OutgoingHttpHeader } from 'node:http';

import { Gate } from './gate.js';
import { fastifyCounter, limits } from './limit/fastify.js';
import { UnnamedLimit } from './limit/unnamed.js';
import { admit, mergeHeaders, type RawResponse } from './nodehttp.js';
import type { FrameworkRequest, RawRequest } from './noderequest.js';
import type { MiddlewareOptions } from './options.js';
import { relativePaths, splitTarget, type Paths } from './paths.js';
import { warnOfUpgrades } from './upgradewarning.js';

interface FastifyRequest extends FrameworkRequest {
  raw: RawRequest;
  url: string;
  routeOptions?: { url?: string | undefined };
  /** The plugin that has the route. */
  server?: { prefix: string; websocketServer?: unknown };
}

interface FastifyReply {
  raw: RawResponse;
  sent: boolean;
  statusCode: number;
  getHeader(name: string): OutgoingHttpHeader | undefined;
  removeHeader(name: string): unknown;
  send(payload?: unknown): unknown;
}

/** On a route, TypeScript infers `never` unless one of the options names the request's type. */
type Inferred<R> = [R] extends [never] ? FastifyRequest : R;

/** Returns a Fastify hook that applies a `limit`, or else the nodes' policies, for `onRequest`, `preValidation` or `preHandler`. */
export function fastifyHook<R extends FastifyRequest>(
  options: MiddlewareOptions<[request: R]> = {},
): (request: Inferred<R>, reply: FastifyReply, done: (error?: Error) => void) => void {
  const gate = new Gate(options);
  const limit = UnnamedLimit.of(options, fastifyHook);
  const appliesPolicies = options.limit === undefined;

  function hook(this: unknown, request: R, reply: FastifyReply, done: (error?: Error) => void): void {
    // @fastify/websocket runs the hooks for upgrades too.
    if (appliesPolicies && !request.server?.websocketServer) warnOfUpgrades(request.raw.socket);
    const placed = limit ? gate.named(fastifyCounter(limit, request, this)) : gate;
    admit(placed, request, request.raw, reply.raw, pathsOf(request))
      .then((verdict) => {
        if (reply.sent) return;
        for (const [name, value] of mergeHeaders(verdict, reply)) {
          reply.removeHeader(name);
          reply.raw.setHeader(name, value); // so that a hijacked reply has them too
        }
        if (verdict.allowed) {
          done();
          return;
        }
        reply.statusCode = verdict.status;
        // Fastify would add a charset to the content type of a string.
        reply.send(verdict.body ? Buffer.from(verdict.body) : undefined);
      })
      .catch(done);
  }
  if (limit) limits.set(hook, limit);
  return hook as ReturnType<typeof fastifyHook<R>>;
}

function pathsOf({ url, originalUrl = url, routeOptions, server }: FastifyRequest): Paths {
  const route = routeOptions?.url;
  const prefix = server?.prefix ?? '';
  // A route without parameters is the path, however the caller has spelled it.
  const isStatic = route !== undefined && !/[:*]/.test(route);
  const routed = isStatic ? encodeURI(route) : routerPath(url);
  // These are the readings under useSemicolonDelimiter and ignoreDuplicateSlashes.
  const [beforeSemicolon = ''] = routed.split(';', 1);
  const lenient = beforeSemicolon.replace(/\/+/g, '/');
  const others = [lenient, ...relativePaths(lenient, prefix), ...relativePaths(routed, prefix)];
  return { sent: splitTarget(originalUrl).path, routed, others };
}

/** Fastify's router removes the origin of a full URL. */
function routerPath(url: string): string {
  return splitTarget(url).path.replace(/^https?:\/\/[^/]*/i, '') || '/';
}
