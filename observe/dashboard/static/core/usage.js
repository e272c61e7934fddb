// Reading the usage of durable limits. The route is GET /v1/usage with its parameters in the body.
/** @import { Policy, UsagePage, UsageQuery, UsageRow } from '../../types.js' */
import { answerOf, ApiError, send } from './api.js';

const route = 'api/usage';

// A sorted list reads every key, which takes much longer than other calls.
const timeoutMillis = 120_000;

// The node writes this after the last row. See csvEndMark in httpapi/dashboard.go.
const endMark = '\0end of usage\0';

/** @param {Policy} policy Returns its durable limits, and then those of its tiers. */
function allDurable(policy) {
  const ofTiers = policy.tiers?.sets.flatMap((tier) => tier.limits ?? []) ?? [];
  return [...policy.limits, ...ofTiers].filter((limit) => limit.durable);
}

/** @param {Policy} policy Returns the names of the limits that have usage to list. */
export const durableLimits = (policy) => [...new Set(allDurable(policy).map((limit) => limit.name ?? policy.name))];

/** @type {(policy: Policy, name: string) => string} */
export const zoneOf = (policy, name) => allDurable(policy).find((limit) => limit.name === name)?.timezone ?? 'UTC';

/** @type {(query: UsageQuery, signal: AbortSignal) => Promise<UsagePage>} */
export async function loadPage(query, signal) {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(timeoutMillis)]);
  return answerOf(await send(route, query, bounded));
}

/** @type {(query: UsageQuery, signal: AbortSignal) => Promise<UsageRow[]>} */
export async function loadAllPages(query, signal) {
  let page = await loadPage(query, signal);
  const rows = [...page.rows];
  while (page.next_cursor) {
    page = await loadPage({ ...query, cursor: page.next_cursor }, signal);
    rows.push(...page.rows);
  }
  return rows;
}

/**
 * loadCsv returns the whole file or throws. It tells onProgress how many bytes have arrived.
 * @type {(query: UsageQuery, signal: AbortSignal, onProgress: (bytes: number) => void) => Promise<Blob>}
 */
export async function loadCsv(query, signal, onProgress) {
  const response = await send(route, { ...query, format: 'csv' }, signal);
  if (!response.ok) await answerOf(response); // throws the node's error

  let received = 0;
  const counting = new TransformStream({
    transform(chunk, stream) {
      received += chunk.length;
      onProgress(received);
      stream.enqueue(chunk);
    },
  });
  const body = await new Response(response.body?.pipeThrough(counting)).blob().catch(() => undefined);
  const complete = body && (await body.slice(-endMark.length).text()) === endMark;
  if (!complete) throw new ApiError(0, 'The download stopped before its end. Try again.');
  return body.slice(0, -endMark.length, 'text/csv');
}
