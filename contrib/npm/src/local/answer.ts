// Answers as a node with the default settings does. See httpapi/response.
import type { Decision } from '../types.js';
import type { Verdict } from '../verdict.js';

/** The wait of a request that can never be admitted. */
export const NEVER = -1;

const QUOTA_EXCEEDED = 'https://iana.org/assignments/http-problem-types#quota-exceeded';
const NEVER_ADVICE = 'waiting does not help: the request costs more than that limit can ever hold, or its key is blocked';
/** The SDKs of OpenAI and Anthropic are told not to retry after a longer wait. */
const MAX_RETRY_SECONDS = 60;
/** The largest integer of a structured field (RFC 9651). */
const MAX_INTEGER = 999_999_999_999_999;

/** The outcome for one rate. */
export type Result = Decision['limits'][number] & { window_ms: number };

/** Returns the verdict for one or more results. */
export function answer(policy: string, cost: number, results: Result[]): Verdict {
  const tightest = results.reduce((a, b) => (isTighter(b, a) ? b : a));
  const violated = results.filter(({ allowed }) => !allowed);
  const { allowed, limit, remaining, retry_after_ms, reset_after_ms } = tightest;
  const decision: Decision = {
    allowed,
    policy,
    limit,
    remaining,
    cost,
    retry_after_ms,
    reset_after_ms,
    delay_ms: 0,
    source: 'share',
    shadow: false,
    denied_by: violated.map(({ name }) => name),
    limits: results,
  };
  const headers: Verdict['headers'] = [
    ['Ratelimit', results.map(stateItem).join(', ')],
    ['Ratelimit-Limit', String(advertised(tightest).quota)],
    ['Ratelimit-Policy', results.map(policyItem).join(', ')],
    ['Ratelimit-Remaining', String(remaining)],
  ];
  if (hasReset(tightest)) headers.push(['Ratelimit-Reset', String(resetSeconds(tightest))]);
  if (allowed) return { allowed, status: 200, headers, decision };

  const canRetry = retry_after_ms !== NEVER;
  const seconds = resetSeconds(tightest);
  const body = problem(violated.map(shortName), canRetry ? `try again in ${formatWait(seconds)}` : NEVER_ADVICE);
  headers.push(['Cache-Control', 'no-store']);
  headers.push(['Content-Length', String(body.length)]);
  headers.push(['Content-Type', 'application/problem+json']);
  if (canRetry) headers.push(['Retry-After', String(seconds)]);
  if (!canRetry || seconds > MAX_RETRY_SECONDS) headers.push(['X-Should-Retry', 'false']);
  return { allowed, status: 429, headers, body, decision };
}

/** A denial comes first, then the longer wait, then fewer remaining units, then the later reset. */
function isTighter(a: Result, b: Result): boolean {
  if (a.allowed !== b.allowed) return b.allowed;
  if (a.retry_after_ms !== b.retry_after_ms) return waitOf(a) > waitOf(b);
  if (a.remaining !== b.remaining) return a.remaining < b.remaining;
  return a.allowed && resetSeconds(a) > resetSeconds(b);
}

function waitOf({ retry_after_ms: ms }: Result): number {
  return ms === NEVER ? Infinity : ms;
}

function shortName({ name }: Result): string {
  return name.slice(name.indexOf('/') + 1);
}

function stateItem(result: Result): string {
  const pace = (units: string, span: string): string => {
    const left = `;${units}=${result.remaining}`;
    return hasReset(result) ? `${left};${span}=${resetSeconds(result)}` : left;
  };
  // Revision 12 of the draft has renamed the parameters.
  return `"${shortName(result)}"${pace('r', 't')}${pace('a', 'w')}`;
}

/** A rate of 0 never gives a unit back. */
function hasReset({ limit }: Result): boolean {
  return limit > 0;
}

function policyItem(result: Result): string {
  const { quota, seconds } = advertised(result);
  return `"${shortName(result)}";q=${quota};w=${seconds}`;
}

/** Returns the wait of a denied caller, or else the time over which it may spread the remaining units. */
function resetSeconds(result: Result): number {
  if (result.retry_after_ms > 0) return Math.ceil(result.retry_after_ms / 1000);
  const spreadMs = (result.remaining * result.window_ms) / result.limit;
  return Math.ceil(Math.max(spreadMs, result.next_unit_ms) / 1000);
}

/** Converts a rate to whole seconds, and to enough of them that rounding the quota down costs at most 2%. */
function advertised({ limit, window_ms: windowMs }: Result): { quota: number; seconds: number } {
  for (let seconds = Math.ceil(windowMs / 1000); ; seconds++) {
    const exact = limit * ((seconds * 1000) / windowMs);
    const quota = Math.floor(exact);
    if (quota >= exact * 0.98) return { quota: Math.min(quota, MAX_INTEGER), seconds };
  }
}

function problem(violated: string[], advice: string): string {
  const detail = `limit exceeded: ${violated.join(', ')}; ${advice}`;
  const error = { message: detail };
  const fields = { type: QUOTA_EXCEEDED, title: 'Quota Exceeded', status: 429, detail, 'violated-policies': violated, error };
  return `${JSON.stringify(fields)}\n`;
}

function formatWait(seconds: number): string {
  if (seconds < 3600) return `${seconds} s`;
  const minutes = Math.ceil(seconds / 60);
  if (minutes < 24 * 60) return inTwoUnits(minutes, 60, 'h', 'min');
  return inTwoUnits(Math.ceil(minutes / 60), 24, 'd', 'h');
}

function inTwoUnits(amount: number, perLarge: number, large: string, small: string): string {
  const whole = `${Math.floor(amount / perLarge)} ${large}`;
  const rest = amount % perLarge;
  return rest === 0 ? whole : `${whole} ${rest} ${small}`;
}
