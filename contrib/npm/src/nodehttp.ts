import type { IncomingMessage, OutgoingHttpHeader, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { Socket } from 'node:net';
import { stringify, type ParsedUrlQueryInput } from 'node:querystring';
import type { Readable } from 'node:stream';

import type { Gate } from './gate.js';
import { isObject } from './transport.js';
import { isList, type Verdict } from './verdict.js';

export type RawRequest = IncomingMessage | Http2ServerRequest;
export type RawResponse = ServerResponse | Http2ServerResponse;

/** What Express and Fastify both add to a request. */
export interface FrameworkRequest {
  ip?: string | undefined;
  originalUrl?: string;
  body?: unknown;
}

/** @internal Decides a request of a Node.js server, and ends its admission when the response closes. */
export async function admit<R extends FrameworkRequest>(
  gate: Gate<[R]>,
  request: R,
  raw: RawRequest,
  response: RawResponse,
): Promise<Verdict> {
  const closed = whenClosed(raw, response);
  const headers = raw.rawHeaders.flatMap((name, i, all): [string, string][] =>
    i % 2 === 0 ? [[name.toLowerCase(), all[i + 1] ?? '']] : [],
  );
  const incoming = {
    method: raw.method ?? 'GET',
    target: request.originalUrl ?? raw.url ?? '/',
    host: 'authority' in raw ? raw.authority : raw.headers.host,
    peer: request.ip ?? raw.socket.remoteAddress,
    headers,
    peekBody: async (limit: number) => (raw.readableEnded ? serialize(raw, request.body) : peek(raw, limit, closed)),
    left: closed,
  };
  const { verdict, admission } = await gate.enter(incoming, [request]);
  closed.addEventListener('abort', () => admission?.end(response.writableEnded));
  if (admission && verdict.lease && raw.httpVersionMajor === 1) {
    holdEnd(response as ServerResponse, () => admission.beforeEnd());
  }
  return verdict;
}

/**
 * Keeps what `end` writes in the socket's buffer until `ready` resolves. Postponing the call itself would
 * make frameworks take the response for unsent. `end` undoes every cork, so `uncork` is disabled meanwhile.
 */
function holdEnd(response: ServerResponse, ready: () => Promise<void>): void {
  const end = response.end.bind(response) as (...args: unknown[]) => ServerResponse;
  response.end = (...args: unknown[]) => {
    const { socket } = response;
    // With nested middleware, the innermost waits for all.
    if (socket instanceof Socket && !Object.hasOwn(socket, 'uncork')) {
      socket.cork();
      socket.uncork = () => undefined;
      void ready().then(() => {
        Reflect.deleteProperty(socket, 'uncork');
        while (socket.writableCorked > 0) socket.uncork();
      });
    }
    return end(...args);
  };
}

/** Returns a signal that is aborted when the response has been sent or the caller has left. */
function whenClosed(raw: RawRequest, response: RawResponse): AbortSignal {
  const { socket } = raw;
  if (response.destroyed || socket.destroyed) return AbortSignal.abort();
  const closed = new AbortController();
  const close = (): void => {
    closed.abort('closed');
  };
  response.once('close', close);
  if (response.socket === null) {
    // A pipelined response gets no close event if the connection ends before its turn.
    socket.once('close', close);
    response.once('close', () => socket.off('close', close));
  }
  return closed.signal;
}

/** Reads the start of a body and puts it back. It never reads an empty stream, which would emit its end too early. */
async function peek(raw: RawRequest, limit: number, closed: AbortSignal): Promise<Buffer | undefined> {
  if (closed.aborted || Number(raw.headers['content-length']) > limit) return undefined;
  if (raw.complete && raw.readableLength === 0) return Buffer.alloc(0);
  const stream: Readable = raw;
  return new Promise((resolve) => {
    const finish = (bytes?: Buffer): void => {
      stream.off('readable', read).off('end', read);
      resolve(bytes);
    };
    const read = (): void => {
      // With a size, read returns null until it has that much or the body is complete.
      const head = stream.readableLength > 0 ? (stream.read(limit + 1) as Buffer | string | null) : '';
      if (head === null) return;
      if (head.length > 0) stream.unshift(head);
      finish(Buffer.from(head));
    };
    stream.on('readable', read).on('end', read);
    closed.addEventListener('abort', () => {
      finish();
      stream.resume(); // Node.js discards the rest only of a body that nobody began to read
    });
  });
}

/** Encodes a body that a parser has already consumed. */
function serialize(raw: RawRequest, body: unknown): Buffer | undefined {
  if (typeof body === 'string' || body instanceof Uint8Array) return Buffer.from(body);
  if (!isObject(body)) return undefined;
  const isForm = /^application\/x-www-form-urlencoded/i.test(raw.headers['content-type'] ?? '');
  return Buffer.from(isForm ? stringify(body as ParsedUrlQueryInput) : JSON.stringify(body));
}

/** Groups a verdict's headers by name. Lists keep the values that the response already has. */
export function mergeHeaders(
  verdict: Verdict,
  response: { getHeader(name: string): OutgoingHttpHeader | undefined },
): Map<string, string | string[]> {
  const merged = new Map<string, string | string[]>();
  for (const [name, value] of verdict.headers) {
    const earlier = merged.get(name) ?? (isList(name) ? response.getHeader(name) : undefined);
    merged.set(name, earlier === undefined ? value : [earlier, value].flat().map(String));
  }
  return merged;
}
