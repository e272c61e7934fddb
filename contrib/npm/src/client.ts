import { randomUUID } from 'node:crypto';
// The fake timers of an application's test replace the global `performance`, which the cache of denials does not read.
import { performance as realClock } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { ADMIT, isOutOfMemory, MAX_CALL_BYTES, SMALL_CALL_BYTES } from './batches.js';
import { IncompleteUsageError, UnavailableError } from './errors.js';
import { InFlight } from './inflight.js';
import { keepAlive } from './lease.js';
import { LocalCheck, oneLineLimitOf } from './local/check.js';
import { throttledLog } from './log.js';
import { Nodes, type Link } from './nodes.js';
import { encode, isDecision, isObject, type Route, type Transport } from './transport.js';
import { encodeHeaders, NO_ROOM, TOO_LARGE, UNDECIDED, UNLIMITED, type AdmitAnswer, type Verdict } from './verdict.js';
import type {
  Acquisition,
  Adjustment,
  Check,
  Decision,
  Erasure,
  Pause,
  Peek,
  PolicyReset,
  Reset,
  Settlement,
  UsageQuery,
  UsageRow,
} from './types.js';
import { usageRoute } from './usage.js';

/** What a check or an acquisition returns when no node answers. */
export type FailureMode = 'allow' | 'deny' | 'throw';

export interface ClientOptions {
  /** The nodes, as URLs or HOST:PORT. Default: those in MURMURATE_SERVER, or else `127.0.0.1:7380`. */
  addresses?: string | readonly string[] | undefined;
  /**
   * One of `http.check_tokens` or `http.auth_tokens`. Resetting, erasing, listing usage and subtracting need the latter.
   * Default, only without `addresses`: the one in the file that MURMURATE_TOKEN_FILE names.
   */
  token?: string | undefined;
  /** The time allowed for a call, including attempts at other nodes. Default: 1000. */
  timeoutMs?: number | undefined;
  /**
   * By default, one-line limits count in this process. A check of policies is denied until a node has answered,
   * and afterwards if its policy is strict. One that names no policy is denied if any is strict.
   */
  failureMode?: FailureMode | undefined;
  /** Gives each check without an `id` a random one, so that it can be repeated. Default: false. */
  retryChecks?: boolean | undefined;
  /** Called with each error that the failure mode turns into a decision. Default: log one every 10 seconds. */
  onError?: ((error: UnavailableError) => void) | undefined;
  /** The authority to trust, and the client's certificate and key, as PEM text. With it, HOST:PORT means https. */
  tls?: { ca?: string; cert?: string; key?: string; servername?: string } | undefined;
}

/** A call of the middleware, with what its failure mode depends on. */
interface SentAdmission {
  call: Record<string, unknown>;
  json: string;
  link: Link;
  ownMode: FailureMode | 'local' | undefined;
  onlyFailures: boolean;
}

const OPTION_NAMES = ['addresses', 'token', 'timeoutMs', 'failureMode', 'retryChecks', 'onError', 'tls'];
const FAILURE_MODES: unknown[] = [undefined, 'allow', 'deny', 'throw'];
/** What the log says of requests under each failure mode. */
const OUTCOMES = { allow: 'allowed without a limit', deny: 'denied', local: 'counted locally, by each process alone' };
const MAX_TIMEOUT_MS = 2 ** 31 - 1; // of setTimeout
/** How long a settlement or release is repeated. A failover takes about a second. */
const REPEAT_FOR_MS = 30_000;
/** The most refunds that run in the background. In an outage, every check could start one. */
const MAX_REFUNDS = 1024;

const ACQUIRE: Route<Decision> = { path: '/v1/acquire', idempotent: true, skipsHung: true, isResult: isDecision };
const RENEW: Route<Decision> = { path: '/v1/renew', idempotent: true, isResult: isDecision };
const SETTLE: Route<Decision> = { path: '/v1/settle', idempotent: true, isResult: isDecision };
const PAUSE: Route<Decision> = { path: '/v1/pause', idempotent: true, isResult: isDecision };
const ADJUST: Route<Decision> = { path: '/v1/adjust', idempotent: true, isResult: isDecision };
const PEEK: Route<Decision> = { path: '/v1/peek', idempotent: true, isResult: isDecision };
const RELEASE: Route<{ released: boolean }> = {
  path: '/v1/release',
  idempotent: true,
  isResult: (body): body is { released: boolean } => isObject(body) && typeof body.released === 'boolean',
};
const RESET: Route<Decision | PolicyReset> = {
  path: '/v1/reset',
  idempotent: false, // a second reset would erase what was charged after the first
  isResult: (body): body is Decision | PolicyReset => isDecision(body) || (isObject(body) && body.all === true),
};
const ERASE: Route<{ found: boolean }> = {
  path: '/v1/erase',
  idempotent: false, // like a reset
  isResult: (body): body is { found: boolean } => isObject(body) && typeof body.found === 'boolean',
};

/**
 * A client of a Murmurate cluster. Create one for the process and share it.
 *
 * A denial is a result, not an error. A call that a node refuses rejects with a RefusedError,
 * whatever the failure mode. A check that may have been charged is sent again only if it has an id.
 */
export class Client {
  /** @internal Ends the log's line about an outage. */
  advice = '';
  private readonly nodes: Nodes;
  private readonly retryChecks: boolean;
  private readonly failureMode: FailureMode | undefined;
  private readonly onError: ClientOptions['onError'];
  private readonly inFlight = new InFlight();
  private readonly background = new Set<Promise<unknown>>();
  private readonly logFailure = { allow: throttledLog(), deny: throttledLog(), local: throttledLog() };
  private readonly logFullNode = throttledLog();
  private readonly logUnpriced = throttledLog();
  private readonly logDroppedRefund = throttledLog();
  private refunds = 0;
  /** @internal Whether the node that last decided for the middleware trusts no proxy on this host. */
  isLoopbackUntrusted = false;

  constructor(options: ClientOptions = {}) {
    const { addresses, token, tls, timeoutMs = 1000, failureMode } = options;
    const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
    if (unknown !== undefined)
      throw new TypeError(`unknown option ${unknown}: expected one of ${OPTION_NAMES.join(', ')}`);
    if (!(Number.isFinite(timeoutMs) && timeoutMs >= 1 && timeoutMs <= MAX_TIMEOUT_MS)) {
      throw new TypeError(`timeoutMs: expected a number from 1 to ${MAX_TIMEOUT_MS}, got ${inspect(timeoutMs)}`);
    }
    if (!FAILURE_MODES.includes(failureMode))
      throw new TypeError(`failureMode: expected allow, deny or throw, got ${String(failureMode)}`);

    this.nodes = new Nodes({ addresses, token, tls, timeoutMs });
    this.retryChecks = options.retryChecks ?? false;
    this.failureMode = failureMode;
    this.onError = options.onError;
  }

  /** @internal Equal for clients with the same addresses. */
  get cluster(): string {
    return this.nodes.link().cluster;
  }

  private get transport(): Transport {
    return this.nodes.link().transport;
  }

  /** Decides and charges a check. Concurrent checks share a request. */
  async check(check: Check): Promise<Decision> {
    this.inFlight.begin();
    try {
      const limit = oneLineLimitOf(check);
      const link = this.nodes.link();
      const json = encode(check);
      // A call with the caller's own id may repeat an admitted one.
      const cacheKey = typeof check.id === 'string' ? undefined : json;
      const sentAt = realClock.now();
      const cached = link.denials.answer(link.checkReports, cacheKey, sentAt);
      if (cached) return cached.cachedDecision();

      const call = this.retryChecks ? withId(check) : check;
      const batcher = typeof call.id === 'string' ? link.checksWithIds : link.checks;
      const local = limit && this.modeOfLimit() === 'local' ? new LocalCheck(link.cluster, check, limit) : undefined;
      try {
        const decision = await batcher.add(call === check ? json : encode(call));
        link.denials.learn(link.checkReports, cacheKey, sentAt, decision);
        local?.follow(decision);
        return decision;
      } catch (error) {
        return this.fail(check, error, link, local);
      }
    } finally {
      this.inFlight.end();
    }
  }

  /** Decides each check on its own. Returns a decision or an error for each, in order. */
  batch(checks: readonly Check[]): Promise<(Decision | Error)[]> {
    return Promise.all(checks.map((check) => this.check(check).catch((error: unknown) => error as Error)));
  }

  /** Reads a key's counters without charging them. */
  peek(target: Peek): Promise<Decision> {
    return this.post(PEEK, target);
  }

  /**
   * Clears the counters of a key, or with `all` those of a whole policy. A key's durable or billed usage stays,
   * unless `limit` names its limit; see the result's `kept` and `cleared`. Needs admin access.
   */
  reset(target: { policy: string; all: true }): Promise<PolicyReset>;
  reset(target: Exclude<Reset, { all: true }>): Promise<Decision>;
  reset(target: Reset): Promise<Decision | PolicyReset> {
    return this.changeCounts(RESET, target);
  }

  /**
   * Lists the usage of a policy's durable limits, and fetches each page when it is needed. It throws if a page
   * cannot be read, and after the last row if periods have been dropped. So a loop that ends has seen every row.
   * Needs admin access.
   */
  async *usage(query: UsageQuery): AsyncGenerator<UsageRow, void, undefined> {
    let cursor: string | undefined;
    do {
      const route = usageRoute(query, cursor);
      const page = await this.track(() => this.transport.send(route));
      yield* page.rows;
      cursor = page.next_cursor;
      if (!cursor && page.complete_since) throw new IncompleteUsageError(new Date(page.complete_since));
    } while (cursor);
  }

  /**
   * Adds to a key's usage, or subtracts from it, which needs admin access. The client's own attempts apply once.
   * To repeat the call yourself, give it an `id`.
   */
  adjust(adjustment: Adjustment): Promise<Decision> {
    return this.changeCounts(ADJUST, withId(adjustment));
  }

  /** Deletes a key's counters, stored text and history, and returns whether it had any. Needs admin access. */
  async erase(target: Erasure): Promise<boolean> {
    const { found } = await this.track(async () => {
      const link = this.nodes.link();
      // A later report would put the key back into the node's lists of denied keys.
      await link.denials.clear();
      return sendChange(link, ERASE, target);
    });
    return found;
  }

  /** Charges the real cost of a check that was made with `receipt: true`, which may be a provider's `usage` object. */
  settle(settlement: Settlement): Promise<Decision> {
    return this.changeCounts(SETTLE, settlement);
  }

  /** Denies every call for a key during `for_ms`, at most an hour. It can only lengthen a wait. */
  pause(pause: Pause): Promise<Decision> {
    return this.post(PAUSE, pause);
  }

  /** Takes a slot of a concurrency limit. The decision has a `lease` if a slot was taken. */
  async acquire(acquisition: Acquisition): Promise<Decision> {
    const link = this.nodes.link();
    try {
      const decision = await this.post(ACQUIRE, withId(acquisition));
      delete decision.strictness; // it is for the client
      return decision;
    } catch (error) {
      return this.fail(acquisition, error, link);
    }
  }

  /** Extends a lease. Rejects with status 410 if the lease has ended. */
  renew(lease: string, ttlMs?: number): Promise<Decision> {
    return this.post(RENEW, { lease, ttl_ms: ttlMs });
  }

  /** Frees a lease's slots. False means that the node has yet to reach their owner, and keeps trying. */
  async release(lease: string): Promise<boolean> {
    return (await this.post(RELEASE, { lease })).released;
  }

  /**
   * Acquires a slot and, if that is allowed, runs `work`, renews the lease meanwhile and releases
   * it afterwards. The signal is aborted if the lease is lost. `value` is what `work` returned.
   */
  async withLease<T>(
    acquisition: Acquisition,
    work: (lost: AbortSignal, decision: Decision) => T | Promise<T>,
  ): Promise<{ decision: Decision; value?: T }> {
    const sentAt = performance.now();
    const decision = await this.acquire(acquisition);
    if (!decision.allowed) return { decision };
    const { lease, expires_in_ms: ttlMs } = decision;
    if (lease === undefined || ttlMs === undefined) {
      return { decision, value: await work(new AbortController().signal, decision) };
    }
    const stop = new AbortController();
    try {
      const lost = keepAlive(() => this.renew(lease), ttlMs, sentAt, stop.signal);
      return { decision, value: await work(lost, decision) };
    } finally {
      stop.abort();
      // A lease that is not released expires, so a failure here must not hide the result of the work.
      await this.release(lease).catch(() => false);
    }
  }

  /** Waits for the calls in flight and the middleware's settlements, and closes the connections. Later calls reject. */
  async close(): Promise<void> {
    if (this.background.size > 0) await this.delivered();
    await this.inFlight.close();
    await this.nodes.close();
  }

  /** @internal Waits for the middleware's settlements and releases. */
  async delivered(): Promise<void> {
    while (this.background.size > 0) await Promise.allSettled(this.background);
  }

  /** @internal Returns the failure mode of a one-line limit. `own` is that of its middleware. */
  modeOfLimit(own?: FailureMode | 'local'): FailureMode | 'local' {
    return own ?? this.failureMode ?? 'local';
  }

  /** @internal Decides a request for the middleware. With the mode `local`, it returns undefined if no node answers. */
  async admit(
    call: Record<string, unknown>,
    ownMode?: FailureMode | 'local',
    onlyFailures = false,
  ): Promise<AdmitAnswer | undefined> {
    this.inFlight.begin();
    try {
      const link = this.nodes.link();
      // A call with the caller's own id may repeat an admitted one, and nodes let no call for a receipt be cached.
      const cacheKey = call.id || call.receipt ? undefined : encode(call);
      const sentAt = realClock.now();
      const cached = link.denials.answer(link.admissionReports, cacheKey, sentAt);
      if (cached) return cached;

      const idempotent = this.retryChecks || call.receipt === true;
      const batcher = idempotent ? link.admissionsWithIds : link.admissions;
      const json = idempotent ? encode(withId(call)) : (cacheKey ?? encode(call));
      const size = Buffer.byteLength(json);
      // The node would close the connection during the upload, which looks like an outage.
      if (size > MAX_CALL_BYTES) return TOO_LARGE;
      try {
        const answer = await batcher.add(json, size);
        if ('needs' in answer) return answer;
        encodeHeaders(answer);
        if (answer.decision) link.denials.learn(link.admissionReports, cacheKey, sentAt, answer.decision, answer);
        return answer;
      } catch (error) {
        return this.failAdmission({ call, json, link, ownMode, onlyFailures }, error);
      }
    } finally {
      this.inFlight.end();
    }
  }

  /** Applies the failure mode to a call of the middleware that has ended with `error`. */
  private failAdmission({ call, json, link, ownMode, onlyFailures }: SentAdmission, error: unknown): Verdict | undefined {
    if (!(error instanceof UnavailableError)) throw error;
    const mode = call.rate === undefined ? (ownMode ?? this.modeWithoutCounts(call, link)) : this.modeOfLimit(ownMode);
    // A caller must not get free requests by filling the node's memory with large ones. A full node can also hold a
    // large call beyond the timeout, or drop it. That is not taken for an outage if a node has just asked for the body.
    const failsOpen = mode === 'allow';
    const hasBody = isObject(call.request) && Boolean(call.request.body);
    const mayHaveWaited = hasBody && error.maybeApplied && Buffer.byteLength(json) > SMALL_CALL_BYTES;
    const isFull = isOutOfMemory(error) || (failsOpen && mayHaveWaited);
    // An estimate stands for work that runs uncounted. With onlyFailures, it would make a success count.
    const keepsCharge = failsOpen && !isFull && !onlyFailures;
    const maybeCharged = call.receipt === true && error.maybeApplied;
    // A caller that chose the id may repeat the call.
    if (maybeCharged && !keepsCharge && !call.id) void this.refund(json);
    if (isFull) {
      this.logFullNode(`large requests get 503: ${error.message}`);
      return NO_ROOM;
    }
    this.tolerate(error, mode);
    if (mode === 'local') return undefined;
    return failsOpen ? UNLIMITED : UNDECIDED;
  }

  /** @internal Settles for the middleware, whose handler can no longer correct a cost that has no price. */
  async settlePriced(settlement: Settlement): Promise<void> {
    const answer = await this.settle({ ...settlement, skip_unpriced: true });
    if (!answer.unpriced?.length) return;
    const names = JSON.stringify(answer.unpriced);
    this.logUnpriced(`the costs ${names} were not charged: give them a price or a limit, or do not report them`);
  }

  /** @internal Runs work that `close` waits for, and repeats it while no node answers. It logs a failure. */
  deliver(what: string, work: () => Promise<unknown>): Promise<unknown> {
    const run = async (): Promise<unknown> => {
      let deadline: number | undefined;
      for (let waitMs = 100; ; waitMs = Math.min(waitMs * 2, 2000)) {
        try {
          return await work();
        } catch (error) {
          deadline ??= performance.now() + REPEAT_FOR_MS;
          if (!(error instanceof UnavailableError) || performance.now() > deadline) throw error;
        }
        await sleep(waitMs);
      }
    };
    const done = run()
      .catch((error: unknown) => {
        console.error(`murmurate: ${what} failed: ${String(error)}`);
      })
      .finally(() => this.background.delete(done));
    this.background.add(done);
    return done;
  }

  /** Repeats an unanswered call to get its receipt and lease, and gives both back. */
  private async refund(json: string): Promise<void> {
    if (this.refunds >= MAX_REFUNDS) {
      this.logDroppedRefund(`${MAX_REFUNDS} refunds are waiting for a node; further estimates may stay charged`);
      return;
    }
    this.refunds++;
    await this.deliver('a refund', async () => {
      const answer = await this.track(() => this.transport.send(ADMIT, json));
      if ('needs' in answer) return;
      const { decision, lease, receipt } = answer;
      if (decision?.source === 'fail_closed') throw new UnavailableError("the key's owner is unreachable", true);
      await Promise.all([
        lease && this.deliver('a release', () => this.release(lease)),
        receipt && this.deliver('a refund', () => this.settle({ receipt, cost: 0 })),
      ]);
    });
    this.refunds--;
  }

  private post<T>(route: Route<T>, body: unknown): Promise<T> {
    return this.track(() => this.transport.send(route, encode(body)));
  }

  private changeCounts<T>(route: Route<T>, body: unknown): Promise<T> {
    return this.track(() => sendChange(this.nodes.link(), route, body));
  }

  private async track<T>(start: () => Promise<T>): Promise<T> {
    this.inFlight.begin();
    try {
      return await start();
    } finally {
      this.inFlight.end();
    }
  }

  /** Reports an outage, or throws its error if that is the failure mode. */
  private tolerate(error: UnavailableError, mode: FailureMode | 'local'): void {
    if (mode === 'throw') throw error;
    if (this.onError) this.onError(error);
    else this.logFailure[mode](`requests are ${OUTCOMES[mode]}: ${error.message}${this.advice}`);
  }

  /** Returns the failure mode of a call that this process cannot count. A limit of its own may be a quota. */
  private modeWithoutCounts({ policy, limit }: { policy?: unknown; limit?: unknown }, { strictness }: Link): FailureMode {
    return this.failureMode ?? (!limit && strictness.admits(policy) ? 'allow' : 'deny');
  }

  /** Applies the failure mode to a call that has ended with `error`. */
  private fail(request: Check | Acquisition, error: unknown, link: Link, local?: LocalCheck): Decision {
    if (!(error instanceof UnavailableError)) throw error;
    let mode: FailureMode | 'local' = local ? 'local' : this.modeWithoutCounts(request, link);
    // A full node is not an outage. Otherwise, a flood that fills its memory would switch the limits off.
    if (isOutOfMemory(error) && mode !== 'throw') mode = 'deny';
    this.tolerate(error, mode);
    if (local && mode === 'local') return { ...local.decide(), error };

    const allowed = mode === 'allow';
    return {
      allowed,
      policy: request.policy ?? '',
      limit: 0,
      remaining: 0,
      retry_after_ms: allowed ? 0 : 1000,
      reset_after_ms: 0,
      delay_ms: 0,
      source: allowed ? 'fail_open' : 'fail_closed',
      shadow: false,
      denied_by: [],
      limits: [],
      error,
    };
  }
}

/** Sends a call that can give units back. Even one that fails may have done so, and so ends the cached denials. */
async function sendChange<T>({ transport, denials }: Link, route: Route<T>, body: unknown): Promise<T> {
  try {
    return await transport.send(route, encode(body));
  } finally {
    denials.outdate();
  }
}

/** Gives a call a random id unless it has one. What is not an object is left for `encode` to refuse. */
function withId<T>(call: T): T {
  return isObject(call) ? { ...call, id: call.id ?? randomUUID() } : call;
}
