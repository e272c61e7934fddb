import type { IncomingMessage, ServerResponse } from 'node:http';

import { Gate, type MiddlewareOptions } from './gate.js';
import { admit, mergeHeaders, type FrameworkRequest } from './nodehttp.js';

/** Returns Express middleware that applies the nodes' policies. */
export function expressMiddleware<R extends IncomingMessage & FrameworkRequest>(
  options: MiddlewareOptions<[request: R]>,
): (request: R, response: ServerResponse, next: (error?: unknown) => void) => void {
  const gate = new Gate(options);
  return (request, response, next) => {
    admit(gate, request, request, response)
      .then((verdict) => {
        if (response.headersSent) return; // by another middleware, such as a timeout
        for (const [name, value] of mergeHeaders(verdict, response)) response.setHeader(name, value);
        if (verdict.allowed) next();
        else response.writeHead(verdict.status).end(Buffer.from(verdict.body ?? ''));
      })
      .catch(next);
  };
}
