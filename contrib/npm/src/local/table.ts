import { createHash } from 'node:crypto';

import { outdateAllDenials } from '../deniedcache.js';
import type { Rate } from '../limit/rate.js';
import { SlidingLog, type Entry } from './slidinglog.js';

/** For all the tables of a process. */
const MAX_BYTES = 32 << 20;
/** A sweep reads every log, so it frees enough to be rare. */
const BYTES_AFTER_SWEEP = MAX_BYTES * 0.75;
/** What V8 needs for a log with the longest plain key, and for an entry. */
const LOG_BYTES = 256;
const ENTRY_BYTES = 64;
/** Other keys are stored as hashes. */
const PLAIN_KEY = /^[ -~]{0,80}$/;

const tables = new Map<string, Table>();
/** An upper bound, because only a sweep subtracts what has expired. */
let totalBytes = 0;

/**
 * Clears what one-line limits have counted in this process. Call it between tests that
 * run without a node. The counters of nodes stay as they are.
 */
export function resetLocalCounts(): void {
  // Middleware keeps its table, so the tables stay.
  for (const table of tables.values()) table.clear();
  totalBytes = 0;
  outdateAllDenials();
}

/** @internal The logs of one limit, by key. */
export class Table {
  readonly #logs = new Map<string, SlidingLog>();

  /** Tables are kept, so the name must not come from a caller. */
  static named(name: string): Table {
    const table = tables.get(name) ?? new Table();
    tables.set(name, table);
    return table;
  }

  /** Frees memory if necessary. It can remove any log, so call it before getting those of a request. */
  static makeRoom(now: number): void {
    if (totalBytes <= MAX_BYTES) return;
    const swept = [...tables.values()].map((table) => ({ table, bytes: table.#dropExpired(now) }));
    swept.sort((a, b) => a.bytes - b.bytes);

    // A table may keep an equal part of what the smaller ones leave, so a flood costs only the largest.
    totalBytes = 0;
    for (const [index, { table, bytes }] of swept.entries()) {
      const share = (BYTES_AFTER_SWEEP - totalBytes) / (swept.length - index);
      totalBytes += bytes - table.#dropLeastUsed(bytes - share);
    }
  }

  /** Returns the trimmed log of a key, which may be new. */
  logOf(key: string, now: number): SlidingLog {
    const stored = PLAIN_KEY.test(key) ? key : createHash('sha256').update(key).digest('base64');
    let log = this.#logs.get(stored);
    if (!log) {
      log = new SlidingLog();
      // A substring would keep the whole header or body that it came from in memory.
      const copy = Buffer.from(stored).toString();
      this.#logs.set(copy, log);
      totalBytes += LOG_BYTES;
    }
    log.trim(now);
    return log;
  }

  clear(): void {
    this.#logs.clear();
  }

  /** Charges a log, and accounts for its memory. */
  static add(log: SlidingLog, units: number, rate: Rate, now: number): Entry {
    const before = bytesOf(log);
    const entry = log.add(units, rate, now);
    totalBytes += bytesOf(log) - before;
    return entry;
  }

  /** Returns the size of what is left. */
  #dropExpired(now: number): number {
    let bytes = 0;
    for (const [key, log] of this.#logs) {
      log.trim(now);
      if (log.used === 0) this.#logs.delete(key);
      else bytes += bytesOf(log);
    }
    return bytes;
  }

  /** Frees at least `bytes`, and returns how many. Among keys with equal use, the oldest go first. */
  #dropLeastUsed(bytes: number): number {
    if (bytes <= 0) return 0;
    // With a count of 1, only the denials tell an abuser from an invented key.
    const ranked = Array.from(this.#logs, ([key, log]) => ({ key, log, use: log.used + log.denials }));
    ranked.sort((a, b) => a.use - b.use);

    let freed = 0;
    for (const { key, log } of ranked) {
      if (freed >= bytes) break;
      this.#logs.delete(key);
      freed += bytesOf(log);
    }
    return freed;
  }
}

function bytesOf(log: SlidingLog): number {
  return LOG_BYTES + log.length * ENTRY_BYTES;
}
