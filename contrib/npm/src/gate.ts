import { setTimeout as sleep } from 'node:timers/promises';

import { OpenAdmission } from './admission.js';
import { OverBudget } from './body/buffer.js';
import type { Call } from './call.js';
import { bodyOf, callFor, constantCall } from './calloptions.js';
import type { Client } from './client.js';
import { defaultClient } from './defaultclient.js';
import { Description, type Disclosed, type Incoming } from './description.js';
import { isDisabled } from './disabled.js';
import { RefusedError } from './errors.js';
import { warnIfShared } from './limit/doubt.js';
import type { Rates } from './limit/rates.js';
import { LocalLimit } from './local/limit.js';
import { throttledLog } from './log.js';
import { checkOptions, methodsOf, type GateOptions } from './options.js';
import { forOnDenied, NO_ROOM, refusal, TOO_LARGE, UNDECIDED, UNLIMITED, type Verdict } from './verdict.js';
import { Warnings, type Proxies } from './warnings.js';

/** @internal A request that has reached the middleware. */
export interface Arrival {
  /** The server's own request, by which nested middleware recognizes it. */
  readonly raw: { method?: string | undefined };
  /** Aborted when the caller has left. A signal is expensive, so it is read only for a request that waits. */
  readonly signal: AbortSignal;
  hasLeft(): boolean;
  /** Called after the functions of the options, which may authenticate the request and change it. */
  read(forPolicies: boolean): Incoming;
  /** Called before the handler runs, to arrange for the end of the admission. */
  attach?(admission: OpenAdmission): void;
}

/** @internal If there is an admission, the handler is to run. */
export interface Entrance {
  verdict: Verdict;
  admission?: OpenAdmission;
}

interface Decided {
  verdict: Verdict;
  sentAt: number;
}

const SKIPPED: Decided = { verdict: UNLIMITED, sentAt: 0 };
/** A node's reason is for the operator, and may describe the setup. */
const MISCONFIGURED = refusal(500, "the rate limiter could not check the request; the server's log says why");
const UNSATISFIED = refusal(500, 'the rate limiter needs a part of the request that this middleware cannot send; upgrade it');

/** @internal The part of the middleware that does not depend on a framework. */
export class Gate<Args extends [object, ...unknown[]]> {
  readonly #options: GateOptions<Args>;
  readonly #proxies: Proxies<Args[0]>;
  readonly #methods: Set<string> | undefined;
  readonly #constantCall: Call | undefined;
  readonly #warnings: Warnings<Args[0]>;
  readonly #disclosed: Disclosed = { headers: new Set(), query: false };
  readonly #log = throttledLog();
  readonly #named = new Map<string, Gate<Args>>();
  readonly #localLimits = new WeakMap<Rates, LocalLimit>();
  #hasReachedNode = false;

  constructor(options: GateOptions<Args>, proxies: Proxies<Args[0]>) {
    checkOptions(options);
    this.#options = options;
    this.#proxies = proxies;
    this.#methods = methodsOf(options.methods);
    this.#constantCall = constantCall(options);
    this.#warnings = new Warnings(options, proxies);
  }

  /** Returns a gate with the same options and this `name`. Gates are kept, so the name must not come from a caller. */
  named(name: string): Gate<Args> {
    let gate = this.#named.get(name);
    if (!gate) {
      gate = new Gate({ ...this.#options, name }, this.#proxies);
      this.#named.set(name, gate);
    }
    return gate;
  }

  /** Decides a request and waits for its turn. */
  async enter(arrival: Arrival, args: Args): Promise<Entrance> {
    const { client = defaultClient(), skip, settle = false, onlyFailures = false, onDenied } = this.#options;
    OpenAdmission.carryOver(args[0], arrival.raw);
    const coversMethod = this.#methods?.has(arrival.raw.method?.toUpperCase() ?? 'GET') ?? true;
    const isSkipped = isDisabled() || !coversMethod || (skip && (await skip(...args)));
    const { verdict, sentAt } = isSkipped ? SKIPPED : await this.#decide(client, arrival, args);
    if (!verdict.allowed && !onDenied) return { verdict };

    // onDenied needs an admission too, to read the decision.
    const admission = new OpenAdmission(args[0], arrival.raw, { client, verdict, sentAt, settles: settle, onlyFailures });
    if (!verdict.allowed) return { verdict: forOnDenied(verdict) };
    if (verdict.delay_ms) await sleep(verdict.delay_ms, undefined, { signal: arrival.signal }).catch(() => undefined);
    if (arrival.hasLeft()) {
      admission.refund();
      return { verdict: UNDECIDED };
    }
    arrival.attach?.(admission);
    return { verdict, admission };
  }

  async #decide(client: Client, arrival: Arrival, args: Args): Promise<Decided> {
    const options = this.#options;
    const call = this.#constantCall ?? (await callFor(options, args));
    const body = bodyOf(call, options, OpenAdmission.charged(arrival.raw, client));
    const incoming = arrival.read(call.rates === undefined);
    const description = new Description(incoming, this.#disclosed);
    try {
      // Each round adds a header, the query or the body.
      for (let rounds = incoming.headers.length + 3; rounds > 0; rounds--) {
        const sentAt = performance.now();
        body.request = description.encode(call.ip);
        const answer = await client.admit(body, options.failureMode, Boolean(options.onlyFailures));
        if (answer && 'needs' in answer) {
          await description.add(answer.needs);
          continue;
        }
        // The warnings and the local counters have already seen a node deny this call.
        if (answer?.cachedDecision) {
          // Only onDenied can read the decision, and a copy of it is expensive.
          const verdict = options.onDenied ? { ...answer, decision: answer.cachedDecision() } : answer;
          return { verdict, sentAt };
        }
        if (!this.#hasReachedNode) this.#noteAnswer(answer, client);
        if (answer?.decision) client.isLoopbackUntrusted = answer.loopback_untrusted === true;
        incoming.isLoopbackUntrusted = client.isLoopbackUntrusted;
        const verdict = this.#countLocally(answer, client, arrival, call, incoming);
        this.#warnings.observe(args[0], call, incoming, verdict);
        this.#warnings.checkAddress(call, incoming, answer, arrival);
        return { verdict, sentAt };
      }
      return { verdict: UNSATISFIED, sentAt: 0 };
    } catch (error) {
      return { verdict: this.#refused(error), sentAt: 0 };
    } finally {
      description.release();
    }
  }

  /** A name matters to deploys and to other services only once a node has counted under it. */
  #noteAnswer(answer: Verdict | undefined, client: Client): void {
    // The answers of the failure modes have no decision.
    if (!answer?.decision) return;
    this.#hasReachedNode = true;
    warnIfShared(this.#options.name ?? '', client);
  }

  /** In the local failure mode, records a node's answer, or decides if there is none. */
  #countLocally(answer: Verdict | undefined, client: Client, { raw }: Arrival, call: Call, incoming: Incoming): Verdict {
    const { failureMode, name = '' } = this.#options;
    if (!call.rates || client.modeOfLimit(failureMode) !== 'local') return answer ?? UNDECIDED;

    const { cluster } = client;
    let local = this.#localLimits.get(call.rates);
    if (local?.cluster !== cluster) {
      local = new LocalLimit(cluster, name, call.rates);
      this.#localLimits.set(call.rates, local);
    }
    const earlier = OpenAdmission.localCharges(raw);
    if (answer) {
      local.follow(answer, call, incoming, earlier);
      return answer;
    }
    this.#warnings.checkProxy(call, incoming);
    return local.decide(call, incoming, earlier);
  }

  /** Admitting a request whose call was refused would silently disable the limits. */
  #refused(error: unknown): Verdict {
    if (error instanceof OverBudget) return NO_ROOM;
    if (!(error instanceof RefusedError)) throw error;
    if (error.status === 413) return TOO_LARGE;
    this.#log(`the middleware answers with 500: ${error.message}`);
    return MISCONFIGURED;
  }
}
