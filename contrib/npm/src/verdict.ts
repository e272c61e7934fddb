import { STATUS_CODES } from 'node:http';

import type { LocalCharge } from './local/types.js';
import { isObject } from './transport.js';
import type { Decision } from './types.js';

/** What the middleware is to do with a request. `status` and `body` are for one that is not allowed. */
export interface Verdict {
  allowed: boolean;
  status: number;
  headers: [string, string][];
  body?: string;
  delay_ms?: number;
  lease?: string;
  expires_in_ms?: number;
  receipt?: string;
  /** Tells the node, in a later call for the same request, what has been charged. */
  charged?: string;
  decision?: Decision;
  /** @internal Present in place of `decision` if the client has answered from its cache. It returns a fresh copy. */
  cachedDecision?: () => Decision;
  /** Whether the request was counted by an address that seems to be a proxy's. */
  untrusted_proxy?: boolean;
  /** Whether the request was counted by its address although it has none. */
  no_address?: boolean;
  /** Whether the node trusts no proxy on the application's host. */
  loopback_untrusted?: boolean;
  /** @internal What the local failure mode has counted. */
  localCharges?: LocalCharge[];
  /** Whether the application's `onDenied` supplies the body. */
  callsOnDenied?: boolean;
}

/** The withheld parts of a request that the policies read. `body` is the most bytes to send. */
export interface Needs {
  headers?: string[];
  query?: boolean;
  body?: number;
  /** With `body`: the fields of the body that policies read. */
  fields?: string[];
}

export type AdmitAnswer = Verdict | { needs: Needs };

export function isAdmitAnswer(body: unknown): body is AdmitAnswer {
  return isObject(body) && (isObject(body.needs) || (typeof body.allowed === 'boolean' && Array.isArray(body.headers)));
}

/** Returns a refusal with problem details (RFC 9457). */
export function refusal(status: number, detail: string, type = 'about:blank', title = STATUS_CODES[status]): Verdict {
  const headers: Verdict['headers'] = [
    ['Content-Type', 'application/problem+json'],
    ['Cache-Control', 'no-store'],
  ];
  if (status === 503) headers.push(['Retry-After', '1']);
  const error = { message: detail }; // what the OpenAI and Anthropic SDKs show
  return { allowed: false, status, headers, body: JSON.stringify({ type, title, status, detail, error }) };
}

export const UNLIMITED: Verdict = { allowed: true, status: 200, headers: [] };

export const UNDECIDED = refusal(
  503,
  'the rate limiter could not decide; try again in 1 second',
  'https://iana.org/assignments/http-problem-types#temporary-reduced-capacity',
  'Temporary Reduced Capacity',
);

export const NO_ROOM = refusal(503, 'the rate limiter has no memory left for large requests; try again in 1 second');

export const TOO_LARGE = refusal(413, 'the parts of the request that rate limits depend on are too large');

/** Encodes header values as UTF-8, because Node.js sends one byte for each character. */
export function encodeHeaders({ headers }: Verdict): void {
  for (const line of headers) {
    if (/[\u0080-\uffff]/.test(line[1])) line[1] = Buffer.from(line[1]).toString('latin1');
  }
}

/** Whether a limit was exceeded, as opposed to the limiter failing. */
export function isDenial({ allowed, decision }: Verdict): boolean {
  return !allowed && decision !== undefined && decision.source !== 'fail_closed';
}

/** Leaves the body of a denial to the application. Other refusals stay as they are. */
export function forOnDenied(verdict: Verdict): Verdict {
  // The denial of a gRPC call or a preflight can have a 2xx status, and must keep its form.
  if (!isDenial(verdict) || verdict.status < 300) return verdict;
  const headers = verdict.headers.filter(([name]) => !/^content-(type|length)$/i.test(name));
  return { ...verdict, headers, body: '', callsOnDenied: true };
}
