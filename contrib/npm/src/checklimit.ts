// A check whose limit is a rate, such as '5/min'. Nodes of release 0.6 take that only from middleware.
import { RefusedError } from './errors.js';
import { ratesOf } from './limit/rates.js';
import { limitName } from './local/names.js';
import { isObject } from './transport.js';
import type { Check } from './types.js';

/** The name of a limit that has none. */
const DEFAULT_NAME = 'inline';

interface OneLineLimit {
  rate: string;
  name?: string | undefined;
  burst?: unknown;
}

/**
 * Returns a check with its limit in the form that the most nodes take. The counter stays the same.
 * It throws a TypeError for an invalid rate, so that the mistake shows even if no node runs.
 */
export function withPortableLimit(check: Check): object {
  const limit = oneLineLimitOf(check);
  if (!limit) return check;
  const { text, list, shortestMs } = ratesOf(limit.rate);
  if (list.length > 1) return { ...check, limit: { ...limit, rate: text } };

  const { name, burst } = limit;
  const spelledOut = {
    name: name ? limitName(name, shortestMs) : undefined,
    algorithm: (burst ?? undefined) === undefined ? 'sliding_log' : 'token_bucket',
    count: list[0]?.count,
    period: `${shortestMs}ms`,
    burst,
  };
  return { ...check, limit: spelledOut };
}

/** Returns the call to /v1/admit that replaces a check if an old node has refused its several rates. Otherwise it throws. */
export function admitCallAfter(error: unknown, check: Check): Record<string, unknown> {
  const limit = oneLineLimitOf(check);
  const isOldNode = error instanceof RefusedError && error.problem.field === 'limit.algorithm';
  if (!limit || !isOldNode) throw error;

  const { peek, ...fields } = check;
  if (!check.key) throw new RefusedError({ ...error.problem, field: 'key', detail: 'key: is required with a limit' });
  if (peek || check.cost === 0 || limit.burst) {
    const detail = 'limit: the node is too old for a peek or a burst with several rates: upgrade it';
    throw new RefusedError({ ...error.problem, field: 'limit', detail });
  }
  const name = limit.name?.length ? limit.name : DEFAULT_NAME;
  return { ...fields, limit: undefined, rate: ratesOf(limit.rate).text, name, request: { method: 'POST' } };
}

/** Returns undefined unless the limit has a rate, and nothing that a one-line limit lacks. */
function oneLineLimitOf(check: unknown): OneLineLimit | undefined {
  const limit = isObject(check) ? check.limit : undefined;
  if (typeof limit === 'string') return { rate: limit };
  if (!isObject(limit) || limit.algorithm) return undefined;

  const { rate, name, burst, ...others } = limit;
  const hasOthers = Object.values(others).some((value) => value !== undefined && value !== null);
  const hasValidName = typeof (name ?? '') === 'string';
  return typeof rate === 'string' && hasValidName && !hasOthers ? { rate, name: name as string | undefined, burst } : undefined;
}
