// The names that a node gives a limit and its rates. See policy/routelimit.
import { createHash } from 'node:crypto';

const VALID_NAME = /^[A-Za-z][\w.-]{0,63}$/;
const HASH_DIGITS = 10;
const MAX_READABLE = 64 - 1 - HASH_DIGITS;
const UNITS = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000 });

/** Returns the name of a limit in headers. */
export function limitName(name: string, shortestMs: number): string {
  if (VALID_NAME.test(name)) return name;
  const nanoseconds = BigInt(microseconds(shortestMs)) * 1000n;
  const hash = createHash('sha256').update(`${String(nanoseconds)} ${name}`).digest('hex');

  const [firstLine = ''] = name.split('\n', 1);
  const words = firstLine.match(/[\w.]+/g)?.join('-') ?? '';
  const lettered = /^[A-Za-z]/.test(words) ? words : `limit-${words}`;
  const readable = lettered.slice(0, MAX_READABLE).replace(/-$/, '');
  return `${readable}-${hash.slice(0, HASH_DIGITS)}`;
}

/** Returns the name of one among several rates, such as "minute" or "per-15m". */
export function periodName(periodMs: number): string {
  const ms = microseconds(periodMs) / 1000;
  for (const [name, length] of UNITS) {
    if (ms === length) return name;
    if (ms % length === 0) return `per-${ms / length}${name.charAt(0)}`;
  }
  return ms < 1000 ? `per-${ms}ms` : `per-${ms / 1000}s`;
}

/** Rounds, because in floating point 1.1h is not exactly 66min. */
function microseconds(ms: number): number {
  return Math.round(ms * 1000);
}
