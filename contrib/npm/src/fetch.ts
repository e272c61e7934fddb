import type { OpenAdmission } from './admission.js';
import { checkSize, CONSUMED, CUT_OFF, UnreadableBody, type BodyBuffer } from './body/buffer.js';
import { describeBriefly, type Incoming } from './description.js';
import { isAlreadySent, watchDirectResponse } from './directresponse.js';
import { Gate, type Arrival } from './gate.js';
import { joinHeaders } from './headers.js';
import { handlerCounter } from './limit/handler.js';
import { UnnamedLimit } from './limit/unnamed.js';
import { throttledLog } from './log.js';
import { statusOfDenial } from './ondenied.js';
import { checkIsOptions, type MiddlewareOptions } from './options.js';
import { byteLength } from './responseend.js';
import type { Verdict } from './verdict.js';

export interface FetchOptions<Args extends unknown[]> extends MiddlewareOptions<Args, Response> {
  /** Answers a denied request. The rate limit headers are added, and the status 200 becomes that of the denial. */
  onDenied?: ((...args: Args) => Response | Promise<Response>) | undefined;
  /** The address of the connection, which a Request lacks. Without it or `ip`, all callers have the same address. */
  peer?: ((...args: Args) => string | undefined) | undefined;
}

/** @internal A request, and the application's functions with their arguments bound. */
export interface Exchange {
  request: Request;
  /** What the server passes beside the request. */
  bindings: unknown;
  peer: () => string | undefined;
  /** The query as a framework has parsed it, because parsers disagree about bad escapes. */
  query?: () => URLSearchParams;
  handle: () => Response | Promise<Response>;
  onDenied: (status: number) => Response | undefined | Promise<Response | undefined>;
}

const PROXIES = {
  advice: 'give the option ip a function that reads the header that your proxy sets',
  addressAdvice: 'give fetchHandler key or ip',
};

/** The name and code of the application's handler inside each wrapper. A Request has no route pattern to go by. */
const subjects = new WeakMap<object, string>();
const warn = throttledLog();

/** Wraps a handler from Request to Response, and applies a `limit`, or else the nodes' policies. Further arguments are passed on. */
export function fetchHandler<R extends Request, Rest extends unknown[]>(
  handler: (request: R, ...rest: Rest) => Response | Promise<Response>,
  fetchOptions: FetchOptions<[request: R, ...rest: Rest]> = {},
): (request: R, ...rest: Rest) => Promise<Response> {
  if (typeof handler !== 'function') throw new TypeError('expected a handler, as in fetchHandler(handler, options)');
  checkIsOptions(fetchOptions);
  const { peer, ...options } = fetchOptions;
  const knowsCaller = Boolean(options.key ?? options.ip ?? peer);
  const countsAllTogether = options.limit !== undefined && !knowsCaller;
  const gate = new Gate(options, countsAllTogether ? { ...PROXIES, addressAdvice: undefined } : PROXIES);
  const subject = subjects.get(handler) ?? `${handler.name} ${handler.toString().replace(/\s+/g, '')}`;
  const limit = UnnamedLimit.of(options, fetchHandler, 'handler', subject);
  if (countsAllTogether) {
    warn('a Request has no address, so all callers of a fetchHandler share its limit; give it key, ip or peer');
  }

  const wrapper = async (...args: [R, ...Rest]): Promise<Response> => {
    const placed = limit ? gate.named(handlerCounter(limit)) : gate;
    return limitFetch(placed, args, {
      request: args[0],
      bindings: args[1],
      peer: () => peer?.(...args),
      handle: () => handler(...args),
      onDenied: () => options.onDenied?.(...args),
    });
  };
  subjects.set(wrapper, subject);
  return wrapper;
}

/** @internal Decides a request, and returns the handler's response or the refusal. */
export async function limitFetch<Args extends [object, ...unknown[]]>(gate: Gate<Args>, args: Args, exchange: Exchange): Promise<Response> {
  const { request } = exchange;
  const { signal } = request;
  const arrival: Arrival = {
    raw: request,
    signal,
    hasLeft: () => signal.aborted,
    read: (forPolicies) => describe(exchange, exchange.peer(), forPolicies),
  };
  const { verdict, admission } = await gate.enter(arrival, args);
  if (!admission) return refuse(exchange, verdict);
  const direct = watchDirectResponse(admission, exchange.bindings);
  try {
    const response = await exchange.handle();
    if (isAlreadySent(response)) {
      if (direct) direct.endOnClose();
      else admission.end(true);
      return response; // the server would try to send a copy
    }
    direct?.stop();
    const hasAnswered = !signal.aborted && response.status !== 0; // 0 is Response.error()
    const sent = hasAnswered ? await judge(response, admission) : response;
    if (!sent.body) await admission.beforeEnd();
    return respond(request, sent, verdict, admission);
  } catch (error) {
    direct?.stop();
    admission.end(true, () => true);
    throw error;
  }
}

/** Applies `onlyFailures`, and returns the response to send. */
async function judge(response: Response, admission: OpenAdmission): Promise<Response> {
  admission.outcome = () => ({ status: response.status, reply: () => response });
  if (!response.body) return response; // `beforeEnd` refunds it, beside the release

  // The function may read the body. It gets the original, because a clone lacks what a subclass adds, such as cookies.
  const sent = admission.showsResponse ? response.clone() : response;
  await admission.refundSuccess();
  // An unread original would keep the whole body in memory. Canceling it completes only when the clone ends.
  if (sent !== response) response.body.cancel().catch(() => undefined);
  return sent;
}

async function refuse({ request, onDenied }: Exchange, verdict: Verdict): Promise<Response> {
  const { status, headers, body, callsOnDenied } = verdict;
  if (!callsOnDenied) return new Response(body && request.method !== 'HEAD' ? Buffer.from(body) : null, { status, headers });

  const own = await onDenied(status);
  // Servers replace the class Response, so instanceof cannot tell.
  if (!own?.headers) throw new TypeError("onDenied: expected it to return a Response, as in new Response('wait', { status: 429 })");
  return new Response(own.body, { status: statusOfDenial(own, status), statusText: own.statusText, headers: joinHeaders(verdict, own) });
}

function describe({ request, query }: Exchange, peer: string | undefined, forPolicies: boolean): Incoming {
  const url = new URL(request.url);
  if (!forPolicies) return describeBriefly(request.method, url.pathname, peer, Object.fromEntries(request.headers));
  return {
    method: request.method,
    paths: { sent: url.pathname, routed: url.pathname, others: [] },
    query: (query?.() ?? url.searchParams).toString(),
    host: request.headers.get('host') ?? url.host,
    peer,
    headers: [...request.headers],
    isParsed: false,
    readBody: (buffer) => peek(request, buffer),
  };
}

/** Reads a clone of the body, and leaves the original for the handler. */
async function peek(request: Request, buffer: BodyBuffer): Promise<Buffer> {
  checkSize(Number(request.headers.get('content-length')));
  if (request.bodyUsed || request.body?.locked) throw new UnreadableBody(CONSUMED);
  const reader = (request.clone().body as ReadableStream<Uint8Array> | null)?.getReader();
  if (!reader) return Buffer.alloc(0);
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(() => Promise.reject(new UnreadableBody(CUT_OFF)));
      if (done) return buffer.take();
      buffer.add(value);
    }
  } finally {
    // Canceling a clone completes only when the original ends.
    reader.cancel().catch(() => undefined);
  }
}

/** Copies the response, whose headers may be immutable, and ends the admission with its body. */
function respond(request: Request, response: Response, verdict: Verdict, admission: OpenAdmission): Response {
  const { status, statusText } = response;
  let { body } = response;
  const hasThrown = (): boolean => status === 500; // a framework inside the wrapper catches what its handlers throw
  // A server need not read the body of a response to HEAD.
  const endsWithBody = request.method !== 'HEAD' && admission.spansBody;
  if (body && endsWithBody) body = watch(body, lengthOf(response), request, admission, hasThrown);
  else admission.end(true, hasThrown);
  if (status < 200) return response; // an upgrade or Response.error(), which cannot be copied
  return new Response(body, { status, statusText, headers: joinHeaders(verdict, response) });
}

/** Returns NaN if the response does not declare its length. */
function lengthOf({ headers }: Response): number {
  return Number(headers.get('content-length') ?? NaN);
}

function watch(body: ReadableStream, length: number, request: Request, admission: OpenAdmission, hasThrown: () => boolean): ReadableStream {
  let unsent = length;
  const { readable, writable } = new TransformStream({
    async transform(chunk: unknown, controller) {
      unsent -= byteLength(chunk);
      // A caller that knows the length does not wait for the end of the stream.
      if (unsent <= 0) await admission.beforeEnd();
      controller.enqueue(chunk);
    },
    flush: () => admission.beforeEnd(),
  });
  // A handler that has outlasted its caller and returned with the usage was not stopped, although nobody reads its body.
  const outlasted = request.signal.aborted && admission.hasUsage;
  const abort = (): void => {
    request.signal.removeEventListener('abort', abort);
    const wasFinished = outlasted || unsent <= 0;
    admission.end(false, () => !wasFinished || hasThrown());
  };
  // A server may drop the body without canceling it.
  request.signal.addEventListener('abort', abort);
  if (request.signal.aborted) abort();
  body.pipeTo(writable).then(() => {
    admission.end(true, hasThrown);
  }, abort);
  return readable;
}
