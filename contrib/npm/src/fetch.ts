import type { OpenAdmission } from './admission.js';
import { Gate, type Incoming, type MiddlewareOptions } from './gate.js';
import { isList, type Verdict } from './verdict.js';

export interface FetchOptions<Args extends unknown[]> extends MiddlewareOptions<Args> {
  /** The address of the connection, which a Request lacks. Without it or `ip`, all callers have the same address. */
  peer?: ((...args: Args) => string | undefined) | undefined;
}

/** Wraps a handler from Request to Response, and applies the nodes' policies. Further arguments are passed on. */
export function fetchHandler<R extends Request, Rest extends unknown[]>(
  handler: (request: R, ...rest: Rest) => Response | Promise<Response>,
  { peer, ...options }: FetchOptions<[request: R, ...rest: Rest]>,
): (request: R, ...rest: Rest) => Promise<Response> {
  if (typeof handler !== 'function') throw new TypeError('expected a handler, as in fetchHandler(handler, options)');
  const gate = new Gate(options);
  return async (...args) => {
    const [request] = args;
    const { verdict, admission } = await gate.enter(describe(request, peer?.(...args)), args);
    if (!admission) {
      const { status, headers, body } = verdict;
      return new Response(body && request.method !== 'HEAD' ? Buffer.from(body) : null, { status, headers });
    }
    try {
      const response = await handler(...args);
      if (!response.body) await admission.beforeEnd();
      return respond(request, response, verdict, admission);
    } catch (error) {
      admission.end(true);
      throw error;
    }
  };
}

function describe(request: Request, peer: string | undefined): Incoming {
  const url = new URL(request.url);
  return {
    method: request.method,
    target: url.pathname + url.search,
    host: request.headers.get('host') ?? url.host,
    peer,
    headers: [...request.headers],
    peekBody: (limit) => peek(request, limit).catch(() => undefined),
    left: request.signal,
  };
}

async function peek(request: Request, limit: number): Promise<Buffer> {
  const reader = (request.clone().body as ReadableStream<Uint8Array> | null)?.getReader();
  const chunks: Uint8Array[] = [];
  for (let size = 0; reader && size <= limit;) {
    const { done, value } = await reader.read();
    if (done) break;
    chunks.push(value);
    size += value.length;
  }
  // Canceling a clone completes only when the original ends.
  reader?.cancel().catch(() => undefined);
  return Buffer.concat(chunks);
}

/** Copies the response, whose headers may be immutable, and ends the admission with its body. */
function respond(request: Request, response: Response, verdict: Verdict, admission: OpenAdmission): Response {
  const { status, statusText } = response;
  let { body } = response;
  // A server need not read the body of a response to HEAD.
  if (body && request.method !== 'HEAD' && (verdict.lease || verdict.receipt)) body = watch(body, request, admission);
  else admission.end(true);
  if (status < 200) return response; // an upgrade or Response.error(), which cannot be copied
  const headers = new Headers(response.headers);
  for (const [name, value] of verdict.headers) {
    if (isList(name) || !response.headers.has(name)) headers.append(name, value);
  }
  return new Response(body, { status, statusText, headers });
}

function watch(body: ReadableStream, request: Request, admission: OpenAdmission): ReadableStream {
  const { readable, writable } = new TransformStream({ flush: () => admission.beforeEnd() });
  const abort = (): void => {
    request.signal.removeEventListener('abort', abort);
    admission.end(false);
  };
  // A server may drop the body without canceling it.
  request.signal.addEventListener('abort', abort);
  if (request.signal.aborted) abort();
  body.pipeTo(writable).then(() => {
    admission.end(true);
  }, abort);
  return readable;
}
