/** The position of a limit among those that nothing else tells apart. */
export interface Rank {
  /** 0 for the first. */
  ordinal: number;
  /** Whether there is another one, before or after it. */
  isTied(): boolean;
}

/** Returns 0 the first time that it is called for a key, then 1, and so on. */
export function nextOrdinal<K>(counts: Map<K, number>, key: K): number {
  const ordinal = counts.get(key) ?? 0;
  counts.set(key, ordinal + 1);
  return ordinal;
}

/** Returns the rank of the next limit with this key. */
export function nextRank<K>(counts: Map<K, number>, key: K): Rank {
  return { ordinal: nextOrdinal(counts, key), isTied: () => counts.get(key) !== 1 };
}

/** Returns the rank of one among a known number of limits. */
export function rankOf(ordinal: number, count: number): Rank {
  return { ordinal, isTied: () => count > 1 };
}
