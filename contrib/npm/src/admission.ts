import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

import { validateReport, validEntries } from './charge.js';
import type { Client } from './client.js';
import { MurmurateError } from './errors.js';
import { keepAlive } from './lease.js';
import { settleLocally } from './local/limit.js';
import type { LocalCharge } from './local/types.js';
import { throttledLog } from './log.js';
import { Reports } from './reports.js';
import { settlesWithin } from './timeout.js';
import { isObject } from './transport.js';
import type { Decision, ModelCall, Report } from './types.js';
import type { Verdict } from './verdict.js';

/** A receipt is settled once, and a handler can outlive its response. It counts as done after this long without a report. */
const QUIET_MS = 1000;
/** The longest that the end of a response waits for its release and its refund. */
const RELEASE_WAIT_MS = 250;
/** The longest that a serverless function waits for its release and settlement. */
const DELIVERY_WAIT_MS = 2000;

/** A request that the middleware has admitted, or has passed to `onDenied`. */
export interface Admission {
  /** Undefined if nothing was counted, as for a skipped request. The local failure mode has the source `share`. */
  readonly decision: Decision | undefined;
  /** Aborted if the request's concurrency lease is lost. */
  readonly lost: AbortSignal;
  /**
   * Reports the real costs so far, or a provider's `usage` and `model`. A later report replaces an earlier one
   * name by name, and what is null is ignored. Needs `settle: true`.
   */
  report(report: Report): void;
  /** Adds one finished model call, at the prices of its own model, to a request that makes several. Needs `settle: true`. */
  addUsage(call: ModelCall): void;
  /** Keeps the lease and postpones the settlement until `work` ends, even if the caller aborts. */
  waitUntil<T>(work: Promise<T>): Promise<T>;
}

/** The property of a request that has its latest admission. In a WeakMap, each would outlive its request by a garbage collection. */
const ADMISSION = Symbol('murmurate.admission');
const notAborted = (): boolean => false;
const logPredicate = throttledLog();

function storedIn(request: object): OpenAdmission | undefined {
  return Reflect.get(request, ADMISSION) as OpenAdmission | undefined;
}

/** Returns the admission of an Express, Fastify or fetch request. It throws if no middleware has seen the request. */
export function admissionOf(request: object): Admission {
  const admission = isObject(request) ? storedIn(request) : undefined;
  if (!admission) throw new MurmurateError('this request has no admission: add the middleware before its handler');
  return admission;
}

interface Terms {
  client: Client;
  verdict: Verdict;
  /** When the verdict was requested, as `performance.now()` counts. */
  sentAt: number;
  settles: boolean;
  onlyFailures: boolean | ((response: never) => unknown);
}

/** @internal What the handler has answered. */
export interface Outcome {
  status: number;
  /** Returns the framework's response. */
  reply: () => unknown;
}

/** @internal Holds a request's lease and receipt until its response and its work have ended. */
export class OpenAdmission implements Admission {
  readonly decision: Decision | undefined;
  /** Set by the adapter. It returns undefined unless the handler has answered a caller that was still there. */
  outcome: (() => Outcome | undefined) | undefined;
  readonly #client: Client;
  readonly #verdict: Verdict;
  /** Whether the handler may report costs, for this middleware or an earlier one. */
  readonly #settles: boolean;
  /** What the end of the request does to this middleware's own charge. */
  readonly #correction: 'none' | 'settle' | 'refund a success' = 'none';
  readonly #onlyFailures: Terms['onlyFailures'];
  /** The admission by an earlier middleware. */
  readonly #outer: OpenAdmission | undefined;
  /** Present if the request holds a lease. */
  readonly #renewal: { stop: AbortController; lost: AbortSignal } | undefined;
  #lost: AbortSignal | undefined;
  #reported: Reports | undefined;
  /** Tells, once the handler is quiet, whether it has stopped before its end. */
  #aborted = notAborted;
  #released: Promise<unknown> | undefined;
  #judged: Promise<void> | undefined;
  #working = 0;
  #ended = false;
  #settleAt = 0;
  #settlement: 'open' | 'scheduled' | 'sent' | 'missed' = 'open';

  /** Lets `raw` find the admission of the framework's `request`. Middleware in between, such as Hono's bodyLimit, may have replaced it. */
  static carryOver(request: object, raw: object): void {
    if (request === raw) return;
    const admission = storedIn(request);
    if (admission && !storedIn(raw)) Reflect.set(raw, ADMISSION, admission);
  }

  /** Returns what earlier middleware has charged for a request in the cluster of `client`. */
  static charged(raw: object, client: Client): string | undefined {
    for (let admission = storedIn(raw); admission; admission = admission.#outer) {
      const { charged } = admission.#verdict;
      if (charged && admission.#client.cluster === client.cluster) return charged;
    }
    return undefined;
  }

  /** Returns what earlier middleware has charged to the local counters. */
  static localCharges(raw: object): LocalCharge[] {
    const charges: LocalCharge[] = [];
    for (let admission = storedIn(raw); admission; admission = admission.#outer) {
      const { allowed, localCharges = [] } = admission.#verdict;
      if (allowed) charges.push(...localCharges);
    }
    return charges;
  }

  /** `request` is the framework's request, and `raw` the server's. They may be the same. */
  constructor(request: object, raw: object, { client, verdict, sentAt, settles, onlyFailures }: Terms) {
    this.#outer = storedIn(raw);
    Reflect.set(raw, ADMISSION, this);
    if (request !== raw) Reflect.set(request, ADMISSION, this);
    this.#client = client;
    this.#verdict = verdict;
    const { decision, lease, localCharges, receipt } = verdict;
    this.#settles = settles || (this.#outer !== undefined && this.#outer.#settles);
    this.#onlyFailures = onlyFailures;
    const canCorrect = Boolean(receipt ?? localCharges);
    if (canCorrect && settles) this.#correction = 'settle';
    if (canCorrect && onlyFailures) this.#correction = 'refund a success';
    this.decision = decision ?? this.#outer?.decision;
    const ttlMs = verdict.expires_in_ms;
    if (lease && ttlMs) {
      const stop = new AbortController();
      const lost = keepAlive(() => client.renew(lease), ttlMs, sentAt, stop.signal);
      this.#renewal = { stop, lost };
    }
  }

  /** Created on first use, because signals are expensive and few handlers read this one. */
  get lost(): AbortSignal {
    this.#lost ??= AbortSignal.any([this.#outer?.lost, this.#renewal?.lost].filter((signal) => signal !== undefined));
    return this.#lost;
  }

  /** Created on first use, because few handlers report. */
  get #reports(): Reports {
    this.#reported ??= new Reports();
    return this.#reported;
  }

  /** Whether a lease or an estimate lasts until the response's body has ended. */
  get spansBody(): boolean {
    return Boolean(this.#verdict.lease) || this.#correction === 'settle';
  }

  /** Whether `beforeEnd` may give back something that the caller's next request needs. */
  get givesBack(): boolean {
    return Boolean(this.#verdict.lease) || this.#correction === 'refund a success';
  }

  /** Whether a function in `onlyFailures` will get the response. */
  get showsResponse(): boolean {
    return this.#correction === 'refund a success' && typeof this.#onlyFailures === 'function';
  }

  get hasUsage(): boolean {
    return this.#reports.hasUsage;
  }

  report(input: Report): void {
    const charge = validEntries(input);
    this.#record((reports) => {
      reports.merge(charge);
    });
    validateReport(input); // last, so that an invalid entry does not lose the valid ones
  }

  addUsage(call: ModelCall): void {
    this.#record((reports) => {
      reports.add(call);
    });
  }

  /** Changes the reports of this admission, and of the earlier ones that settle. */
  #record(change: (reports: Reports) => void): void {
    if (!this.#settles) throw new MurmurateError('to report costs, give the middleware the option settle: true');
    if (this.#outer && this.#outer.#settles) this.#outer.#record(change);
    if (this.#settlement === 'sent') {
      this.#settlement = 'missed';
      console.error('murmurate: costs were reported after the settlement; pass the work to waitUntil');
    }
    change(this.#reports);
    this.#conclude(QUIET_MS);
  }

  async waitUntil<T>(work: Promise<T>): Promise<T> {
    this.#working++;
    try {
      const result = await (this.#outer?.waitUntil(work) ?? work);
      this.#aborted = notAborted; // if the caller has left, the work has run to its end all the same
      return result;
    } finally {
      this.#working--;
      this.#conclude(0);
    }
  }

  /**
   * Records the end of the response. Unless it is `complete`, the handler may still be running, so
   * `aborted` is asked only at the settlement.
   */
  end(complete: boolean, aborted = notAborted): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#aborted = aborted;
    if (complete) void this.refundSuccess();
    this.#conclude(complete ? 0 : QUIET_MS);
  }

  /** Records the end of a complete response, and waits for the release and the settlement. */
  async endAndDeliver(aborted: () => boolean): Promise<void> {
    if (this.#working > 0) await nextTurn(); // work often ends with its response
    this.end(true, aborted);
    await this.#judged;
    await settlesWithin(this.#client.delivered(), DELIVERY_WAIT_MS);
  }

  /** Ends a request whose handler will not run. */
  refund(): void {
    this.#reports.merge({ cost: 0 });
    this.end(true);
  }

  /** Frees the slot and refunds a success before the caller gets the end of its response, so that its next request is not denied. */
  async beforeEnd(): Promise<void> {
    if (this.#working > 0) await nextTurn(); // work often ends with its response
    if (this.#working === 0) this.#release();
    const released = this.#released && settlesWithin(this.#released, RELEASE_WAIT_MS);
    await Promise.all([released, this.refundSuccess(), this.#outer?.beforeEnd()]);
  }

  /** Applies `onlyFailures` if there is an outcome, at most once. Without one, the request stays charged. */
  refundSuccess(): Promise<void> | undefined {
    if (this.#correction !== 'refund a success') return undefined;
    const outcome = this.outcome?.();
    if (outcome) this.#judged ??= this.#judge(outcome);
    return this.#judged;
  }

  async #judge({ status, reply }: Outcome): Promise<void> {
    if (status >= 500) return; // or a caller who can make the handler throw would have no limit
    const isFailure = this.#onlyFailures;
    try {
      const hasFailed = typeof isFailure === 'function' ? await isFailure(reply() as never) : status >= 400;
      if (hasFailed === undefined) {
        logPredicate('onlyFailures returned nothing, so the request counts as a failure; return true or false');
        return;
      }
      if (hasFailed) return;
    } catch (error) {
      logPredicate(`onlyFailures threw, so the request counts as a failure: ${JSON.stringify(String(error))}`);
      return;
    }
    settleLocally(this.#verdict, { cost: 0 });
    const { receipt } = this.#verdict;
    if (!receipt) return;
    const refund = this.#client.deliver('a refund', () => this.#client.settle({ receipt, cost: 0 }));
    await settlesWithin(refund, RELEASE_WAIT_MS);
  }

  #release(): void {
    const { lease } = this.#verdict;
    if (!lease || this.#released) return;
    this.#renewal?.stop.abort();
    this.#released = this.#client.deliver('a release', () => this.#client.release(lease));
  }

  #conclude(quietMs: number): void {
    if (!this.#ended || this.#working > 0) return;
    this.#release();
    if (this.#correction !== 'settle') return;
    this.#settleAt = performance.now() + quietMs;
    if (this.#settlement === 'open' && (!this.#reports.isEmpty || quietMs > 0)) {
      this.#settlement = 'scheduled';
      void this.#client.deliver('a settlement', () => this.#settleWhenQuiet());
    }
  }

  async #settleWhenQuiet(): Promise<void> {
    await nextTurn(); // the code that awaits waitUntil may report next
    while (performance.now() < this.#settleAt) await sleep(this.#settleAt - performance.now());
    if (this.#reports.isEmpty || this.#working > 0) {
      this.#settlement = 'open';
      return;
    }
    this.#settlement = 'sent';
    const { receipt = '' } = this.#verdict;
    const settlement = this.#reports.settlement(receipt, this.#aborted());
    settleLocally(this.#verdict, settlement);
    if (receipt) void this.#client.deliver('a settlement', () => this.#client.settlePriced(settlement));
  }
}
