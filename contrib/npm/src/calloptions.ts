import { parseAddress } from './address.js';
import type { Call } from './call.js';
import { normalizeCharge } from './charge.js';
import { ratesOf } from './limit/rates.js';
import type { MiddlewareOptions } from './options.js';

/** Returns the call of every request, or undefined if it depends on a function. */
export function constantCall<Args extends unknown[]>(options: MiddlewareOptions<Args, never>): Call | undefined {
  const { limit, charge, key, attributes, ip } = options;
  if (typeof limit === 'function' || charge || key || attributes || ip) return undefined;
  return { rates: limit === undefined ? undefined : ratesOf(limit) };
}

/** Runs the functions of the options. Each await has a cost, so absent functions are not awaited. */
export async function callFor<Args extends unknown[]>(options: MiddlewareOptions<Args, never>, args: Args): Promise<Call> {
  const charge = options.charge && (await options.charge(...args));
  if (typeof (charge ?? {}) !== 'object') throw new TypeError('charge: expected it to return an object such as { cost: 3 }');
  const key = options.key && (await options.key(...args));
  const attributes = options.attributes && (await options.attributes(...args));
  const ip = options.ip && (await options.ip(...args));
  // This comes last, because the other functions may authenticate the request.
  const limit = typeof options.limit === 'function' ? await options.limit(...args) : options.limit;

  const hasLimit = options.limit !== undefined;
  const missingKey = hasLimit && options.key ? '' : undefined;
  const isNumber = typeof key === 'bigint' || Number.isFinite(key);
  return {
    rates: hasLimit ? ratesOf(limit) : undefined,
    key: isNumber ? String(key) : ((key as string | undefined) ?? missingKey),
    ip: ip ? (parseAddress(ip) ?? ip) : undefined,
    charge: charge && normalizeCharge(charge),
    attributes,
  };
}

/** Returns the body of /v1/admit without `request`. Absent fields are left out, because even undefined ones make encoding slower. */
export function bodyOf<Args extends unknown[]>(call: Call, options: MiddlewareOptions<Args, never>, charged?: string): Record<string, unknown> {
  const body: Record<string, unknown> = call.rates ? { rate: call.rates.text, name: options.name } : { policy: options.policy };
  if (call.key !== undefined) body.key = call.key;
  if (call.attributes !== undefined) body.attributes = call.attributes;
  if (options.settle || options.onlyFailures) body.receipt = true;
  if (charged) body.charged = charged;
  if (!call.charge) return body;

  // A charge may be built from the caller's input, and must neither choose the counter nor report denials.
  const { rate, name, policy, key, attributes, receipt } = body;
  return { ...call.charge, rate, name, policy, key, attributes, receipt, charged, cached_denials: undefined };
}
