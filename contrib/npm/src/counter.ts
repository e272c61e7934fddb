import type { Client } from './client.js';
import { MurmurateError } from './errors.js';
import type { Decision } from './types.js';

/** The largest count that a limit can have. */
const CAPACITY = 1e15;
const MODULUS = 1e8;
/** Counting stops here, well before half the modulus, where a count would read as negative. */
export const MAX_HITS = 4e7;

/** Other sources have only a part of the capacity, so their `remaining` does not give the usage. */
const WHOLE_SOURCES: Decision['source'][] = ['owner', 'standby', 'denied_cache'];

export interface Count {
  hits: number;
  /** The end of the window, as `Date.now()` counts. */
  resetAt: number;
}

/** Whether an operator has exempted, blocked or limited the key, so that `remaining` does not give its hits. */
function isOverridden({ allowed, source, limit, reset_after_ms }: Decision): boolean {
  if (source === 'none') return true;
  if (!WHOLE_SOURCES.includes(source)) return false;
  const isBlocked = !allowed && reset_after_ms === 0; // a block has no window
  return isBlocked || limit !== CAPACITY;
}

/**
 * Hit counters in the cluster that can count up and down.
 *
 * express-rate-limit compares the count with the limit itself, and the limit can differ by
 * request. So a counter is an inline fixed window that is too large to deny. Only an admin
 * can reset it, and a refund would need a receipt, which costs memory for an hour and is
 * known to one process only. Instead, the count is the usage modulo MODULUS, and subtracting
 * n charges MODULUS - n. Each change is one atomic check and needs no admin token.
 */
export class Counters {
  readonly #client: Client;
  readonly #windowMs: number;

  constructor(client: Client, windowMs: number) {
    this.#client = client;
    this.#windowMs = windowMs;
  }

  /**
   * Adds delta, which may be 0 or negative, and returns the new count. It returns undefined if
   * the node could not reach the key's owner; the node then passes the change on later.
   */
  async add(key: string, delta: number): Promise<Count | undefined> {
    const decision = await this.#client.check({
      key,
      cost: delta < 0 ? MODULUS + delta : delta,
      limit: {
        name: 'express-rate-limit',
        algorithm: 'fixed_window',
        align: 'first',
        count: CAPACITY,
        period: `${this.#windowMs}ms`,
      },
    });
    if (decision.error) throw decision.error;
    if (isOverridden(decision)) {
      // No limit denies a count of 0, and every limit denies MAX_HITS.
      const waitMs = decision.retry_after_ms > 0 ? decision.retry_after_ms : this.#windowMs;
      return { hits: decision.allowed ? 0 : MAX_HITS, resetAt: Date.now() + waitMs };
    }
    if (!WHOLE_SOURCES.includes(decision.source)) return undefined;
    if (!decision.allowed)
      throw new MurmurateError(
        `a key was decremented or reset ${CAPACITY / MODULUS} times in one window: shorten windowMs`,
      );
    const residue = (CAPACITY - decision.remaining) % MODULUS;
    return { hits: residue < MODULUS / 2 ? residue : residue - MODULUS, resetAt: Date.now() + decision.reset_after_ms };
  }

  /** Subtracts up to n. What went below zero, after a new window or a concurrent reset, is added back. */
  async subtract(key: string, n: number): Promise<Count | undefined> {
    const count = await this.add(key, -n);
    return count && count.hits < 0 ? this.add(key, Math.min(n, -count.hits)) : count;
  }
}
