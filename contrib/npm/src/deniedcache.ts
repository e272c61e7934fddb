// Answers a call that is far over its limit without asking a node. See design/hot-keys.md.
import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

import type { Decision } from './types.js';
import type { Verdict } from './verdict.js';

/** Read once, so that reports are still sent while an application's test has fake timers. */
const { clearTimeout, setTimeout } = timers;

/** A denial is cached once its call has had this many within FLOOD_WINDOW_MS. */
const FLOOD_DENIALS = 20;
const FLOOD_WINDOW_MS = 1000;
const REPORT_AFTER_MS = 1000;
/** The largest count that a node accepts in a report. */
const MAX_REPORTED = 1000;
/** Callers can invent keys, so these two bound the memory. */
const MAX_CALLS = 1024;
const MAX_CALL_BYTES = 4 << 10;

const WAITS = ['retry_after_ms', 'reset_after_ms', 'next_unit_ms'] as const;

/** Where the reports of one route go. */
export interface Reporter {
  add(json: string): Promise<unknown>;
}

/** What a node has answered. `cache_ms` is present if it allows caching. */
type NodeDecision = Decision & { cache_ms?: number };

/** The response that middleware sends for a denial. */
type Refusal = Pick<Verdict, 'status' | 'headers' | 'body'>;

/** A denial without a response of its own, as that of a check. */
const NO_REFUSAL: Refusal = { status: 429, headers: [] };

/** The verdict of every call that one denial answers. */
export type CachedVerdict = Verdict & { cachedDecision: () => Decision };

interface Denial {
  verdict: CachedVerdict;
  deniedBy: string[];
  sentAt: number;
  endsAt: number;
}

/** One call that has been denied lately. */
interface Entry {
  json: string;
  /** It also tells the routes apart. */
  reporter: Reporter;
  /** The times of the last FLOOD_DENIALS denials, oldest first. Those from the cache count too. */
  deniedAt: number[];
  denial: Denial | undefined;
  /** How many answers `denial` has given since the last report. */
  unreported: number;
}

/** When a test helper has last reset counts, which can be those of any client. */
let allOutdatedAt = 0;

/** Keeps every client of this process from using a denial that it has requested until now. */
export function outdateAllDenials(): void {
  allOutdatedAt = performance.now();
}

/**
 * The cached denials of one cluster and token. A call is known by its route and its text, without a generated id.
 * The text is undefined for a call that must not be cached.
 *
 * Each answer is reported once: before its entry or its denial is dropped, or else by the timer.
 */
export class DeniedCache {
  /** By the call's text. The one that was denied last comes last. */
  readonly #entries = new Map<string, Entry>();
  readonly #openReports = new Set<Promise<unknown>>();
  /** Set while an entry may have unreported answers. */
  #timer: NodeJS.Timeout | undefined;
  #lastDenialEndsAt = 0;
  #outdatedAt = 0;

  /** Answers a call that is made at `now`, and counts that. If it returns undefined, the call must go to a node. */
  answer(reporter: Reporter, json: string | undefined, now: number): CachedVerdict | undefined {
    if (json === undefined) return undefined;
    // Most clients have nothing cached, and need not hash the text of each call.
    if (now >= this.#lastDenialEndsAt && !this.#timer) return undefined;
    const entry = this.#entries.get(json);
    if (entry?.reporter !== reporter || !entry.denial) return undefined;
    if (!this.#isUsable(entry.denial, now) || entry.unreported === MAX_REPORTED) {
      this.#dropDenial(entry);
      return undefined;
    }

    this.#countDenial(entry, now);
    entry.unreported++;
    this.#timer ??= setTimeout(this.#reportAll.bind(this), REPORT_AFTER_MS).unref();
    return entry.denial.verdict;
  }

  /** Takes `cache_ms` out of a node's decision, and caches the decision during a flood. */
  learn(reporter: Reporter, json: string | undefined, sentAt: number, decision: NodeDecision, refusal = NO_REFUSAL): void {
    const cacheMs = decision.cache_ms;
    if (cacheMs === undefined) return;
    delete decision.cache_ms;
    if (json === undefined || Buffer.byteLength(json) > MAX_CALL_BYTES) return;

    const now = performance.now();
    const entry = this.#entries.get(json) ?? { json, reporter, deniedAt: [], denial: undefined, unreported: 0 };
    this.#countDenial(entry, now);
    this.#dropIdle(now);
    if (!isFlood(entry, now)) return;
    // This call was already on its way when another one filled the cache.
    if (entry.denial && this.#isUsable(entry.denial, now)) return;

    this.#dropDenial(entry);
    const endsAt = sentAt + cacheMs;
    entry.denial = { verdict: cachedVerdict(decision, refusal, now), deniedBy: [...decision.denied_by], sentAt, endsAt };
    this.#lastDenialEndsAt = Math.max(this.#lastDenialEndsAt, endsAt);
  }

  /** Keeps the denials that have been requested until now from being used, even those that have yet to arrive. */
  outdate(): void {
    this.#outdatedAt = performance.now();
  }

  /** Forgets every call, and waits until the reports of all answers have arrived or failed. */
  async clear(): Promise<void> {
    this.#reportAll();
    this.#entries.clear();
    this.outdate();
    await Promise.all(this.#openReports);
  }

  #reportAll(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const entry of this.#entries.values()) this.#reportAnswers(entry);
  }

  #isUsable({ sentAt, endsAt }: Denial, now: number): boolean {
    return now < endsAt && sentAt > this.#outdatedAt && sentAt > allOutdatedAt;
  }

  #countDenial(entry: Entry, now: number): void {
    entry.deniedAt.push(now);
    if (entry.deniedAt.length > FLOOD_DENIALS) entry.deniedAt.shift();
    this.#entries.delete(entry.json);
    this.#entries.set(entry.json, entry);
  }

  /** Drops the calls that are no longer repeated, and if there are too many, the one that was denied longest ago. */
  #dropIdle(now: number): void {
    for (const entry of this.#entries.values()) {
      const isIdle = now - (entry.deniedAt.at(-1) ?? 0) > FLOOD_WINDOW_MS;
      if (!isIdle && this.#entries.size <= MAX_CALLS) return;
      this.#dropDenial(entry);
      this.#entries.delete(entry.json);
    }
  }

  #dropDenial(entry: Entry): void {
    this.#reportAnswers(entry);
    entry.denial = undefined;
  }

  #reportAnswers(entry: Entry): void {
    const { json, reporter, denial, unreported } = entry;
    if (!denial || unreported === 0) return;
    entry.unreported = 0;
    const field = JSON.stringify({ count: unreported, denied_by: denial.deniedBy });
    const report: Promise<unknown> = reporter
      .add(`${json.slice(0, -1)},"cached_denials":${field}}`)
      .catch(() => undefined) // only statistics depend on it, and a node of 0.7 refuses it
      .finally(() => this.#openReports.delete(report));
    this.#openReports.add(report);
  }
}

function isFlood({ deniedAt }: Entry, now: number): boolean {
  const [oldest = 0] = deniedAt;
  return deniedAt.length === FLOOD_DENIALS && now - oldest <= FLOOD_WINDOW_MS;
}

function cachedVerdict(decision: Decision, { status, headers, body }: Refusal, arrivedAt: number): CachedVerdict {
  // The application may change a decision, so each one that it gets is a copy.
  const text = JSON.stringify({ ...decision, source: 'denied_cache' });
  const cachedDecision = (): Decision => {
    const copy = JSON.parse(text) as Decision;
    const ageMs = Math.floor(performance.now() - arrivedAt);
    for (const result of [copy, ...copy.limits]) shortenWaits(result, ageMs);
    return copy;
  };
  return { allowed: false, status, headers, body, cachedDecision };
}

function shortenWaits(result: Partial<Record<(typeof WAITS)[number], number>>, byMs: number): void {
  for (const name of WAITS) {
    const waitMs = result[name] ?? 0;
    // A wait of 0 means none, and a negative one has no end.
    if (waitMs > 0) result[name] = Math.max(waitMs - byMs, 1);
  }
}
