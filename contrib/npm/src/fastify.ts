import type { IncomingHttpHeaders, OutgoingHttpHeader } from 'node:http';

import { Gate, type MiddlewareOptions } from './gate.js';
import { admit, mergeHeaders, type FrameworkRequest, type RawRequest, type RawResponse } from './nodehttp.js';

interface FastifyRequest extends FrameworkRequest {
  raw: RawRequest;
  url: string;
  headers: IncomingHttpHeaders;
}

interface FastifyReply {
  raw: RawResponse;
  sent: boolean;
  statusCode: number;
  getHeader(name: string): OutgoingHttpHeader | undefined;
  removeHeader(name: string): unknown;
  send(payload?: unknown): unknown;
}

/** Returns a Fastify hook that applies the nodes' policies, for `onRequest`, `preValidation` or `preHandler`. */
export function fastifyHook<R extends FastifyRequest>(
  options: MiddlewareOptions<[request: R]>,
): (request: R, reply: FastifyReply, done: (error?: Error) => void) => void {
  const gate = new Gate(options);
  return (request, reply, done) => {
    admit(gate, request, request.raw, reply.raw)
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
  };
}
