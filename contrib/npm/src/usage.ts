import { isObject, type Route } from './transport.js';
import type { components, UsageQuery } from './types.js';

type UsagePage = components['schemas']['UsagePage'];

/** A node may read every key for one page of a filtered or sorted list, which takes far longer than a check. */
const PAGE_TIMEOUT_MS = 30_000;
const FIELDS = ['policy', 'key', 'name', 'period', 'ended_since', 'only_excess', 'sort', 'page_size'];

/** Returns the route of one page of a list. The first page has no cursor. */
export function usageRoute(query: UsageQuery, cursor: string | undefined): Route<UsagePage> {
  if (!isObject(query)) throw new TypeError(`expected an object such as { policy, period }, got ${typeof query}`);

  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query) as [string, UsageQuery[keyof UsageQuery]][]) {
    if (!FIELDS.includes(name)) throw new TypeError(`unknown field ${name}: expected one of ${FIELDS.join(', ')}`);
    if (value === undefined || value === false) continue;
    if (value instanceof Date) parameters.set(name, value.toISOString());
    else parameters.set(name, value === true ? '1' : String(value));
  }
  if (cursor) parameters.set('cursor', cursor);
  return {
    path: '/v1/usage',
    query: parameters,
    idempotent: true,
    minTimeoutMs: PAGE_TIMEOUT_MS,
    isResult: (body): body is UsagePage => isObject(body) && Array.isArray(body.rows),
  };
}
