import type { Count } from './counter.js';

/** At least this many recent keys are remembered, and at most twice as many, because callers can invent keys. */
const GENERATION_SIZE = 50_000;

/** The last known counts of the most recently used keys, in two generations of bounded size. */
export class RecentCounts {
  #current = new Map<string, Count>();
  #previous = new Map<string, Count>();

  /** Returns the key's count, unless its window has ended. */
  get(key: string): Count | undefined {
    const count = this.#current.get(key) ?? this.#previous.get(key);
    return count && count.resetAt > Date.now() ? count : undefined;
  }

  set(key: string, count: Count): void {
    if (this.#current.size >= GENERATION_SIZE) {
      this.#previous = this.#current;
      this.#current = new Map();
    }
    this.#current.set(key, count);
  }
}
