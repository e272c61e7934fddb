import { parseRates, type Rate } from './rate.js';

/** A function can compute any number of different limits. */
const MAX_CACHED = 1000;

/** A valid value of the option `limit`. */
export interface Rates {
  /** As it is sent to a node. */
  text: string;
  shortestMs: number;
  /** In the order of their periods. */
  list: Rate[];
}

const cache = new Map<unknown, Rates>();

/** Reads a string or a list of strings, and throws a TypeError that says what to change. */
export function ratesOf(limit: unknown): Rates {
  const text = Array.isArray(limit) && limit.length > 0 ? limit.map(String).join(';') : limit;
  const cached = cache.get(text);
  if (cached) return cached;

  const list = parseRates(text);
  const rates = { text: String(text), shortestMs: list[0].periodMs, list };
  if (cache.size === MAX_CACHED) cache.clear();
  cache.set(text, rates);
  return rates;
}
