import { performance } from 'node:perf_hooks';

import type { Endpoint } from './endpoint.js';
import { RefusedError, UnavailableError } from './errors.js';
import type { Host } from './host.js';
import type { Outcome } from './http1/connection.js';
import { Refusals } from './refusals.js';
import type { Strictness } from './strictness.js';
import { settlesWithin } from './timeout.js';
import type { Decision, Problem } from './types.js';

/** A route and the shape of its result. */
export interface Route<T> {
  path: string;
  /** Kept apart from the path, which errors quote, because it may hold a key. */
  query?: URLSearchParams;
  /** Replaces the client's timeout if that is shorter. */
  minTimeoutMs?: number;
  /** Whether sending the call twice has the same effect as sending it once. */
  idempotent: boolean;
  /**
   * Whether an address without the route counts as unavailable. The next address or the failure mode then decides,
   * whereas a refusal would make the middleware answer every request with 500.
   */
  missingIsOutage?: boolean;
  /** Whether the caller can do without the route. A proxy that does not pass it then gives a refusal, not an outage. */
  optional?: boolean;
  /** Whether the call is a check. Its failure mode is better than waiting for a hung node, and another node may get it after a refusal. */
  skipsHung?: boolean;
  isResult: (body: unknown) => body is T;
}

/** How long a call waits for a lookup before it uses stale addresses. */
const STALE_WAIT_MS = 100;

/** How many more nodes get a check that one has refused. It bounds the extra load while all refuse it. */
const MAX_OTHER_NODES = 2;

/** Sends calls to the hosts in turn. */
export class Transport {
  readonly #hosts: Host[];
  readonly #timeoutMs: number;
  readonly #strictness: Strictness;
  #turn: number;

  constructor(hosts: Host[], timeoutMs: number, strictness: Strictness) {
    this.#hosts = hosts;
    this.#timeoutMs = timeoutMs;
    this.#strictness = strictness;
    this.#turn = Math.floor(Math.random() * hosts.length);
  }

  /** Sends a call, as a GET if it has no body. */
  async send<T>(route: Route<T>, body?: string): Promise<T> {
    const timeoutMs = Math.max(this.#timeoutMs, route.minTimeoutMs ?? 0);
    const beganAt = performance.now();
    const tried: Endpoint[] = [];
    const result = await new Attempts(this.#inTurn(), timeoutMs, route, body, tried).run();
    if (!route.skipsHung || body === undefined) return result;
    this.#strictness.learnFrom(result as object);
    const refusals = Refusals.of(body, result);
    if (!refusals) return result;
    await this.#askOtherNodes(route, refusals, tried, beganAt);
    return refusals.result as T;
  }

  /** A refusal stands if no other node answers. The failure mode could otherwise admit the call. */
  async #askOtherNodes(route: Route<unknown>, refusals: Refusals, tried: Endpoint[], beganAt: number): Promise<void> {
    const repeat = { ...route, idempotent: false, isResult: refusals.isResult };
    for (let asked = 0; asked < MAX_OTHER_NODES; asked++) {
      const body = refusals.request();
      const leftMs = this.#timeoutMs - (performance.now() - beganAt);
      // A node that took long was waiting for the owner, as the next one would.
      if (body === undefined || leftMs < this.#timeoutMs / 2) return;
      try {
        const result = await new Attempts(this.#inTurn(), leftMs, repeat, body, tried).run();
        this.#strictness.learnFrom(result);
        refusals.replace(result);
      } catch (error) {
        if (error instanceof UnavailableError && error.maybeApplied) refusals.noteDoubt();
        return;
      }
    }
  }

  close(): void {
    for (const host of this.#hosts) host.close();
  }

  /** Rotates the healthy hosts apart from the others, so that they get equal parts of a failed host's calls. */
  #inTurn(): Host[] {
    if (this.#hosts.length === 1) return this.#hosts;
    const isHealthy = (host: Host): boolean => host.endpoints.some(({ health }) => !health.isSuspect);
    const healthy = this.#hosts.filter(isHealthy);
    const others = this.#hosts.filter((host) => !isHealthy(host));
    const turn = this.#turn++;
    return [...rotate(healthy, turn), ...rotate(others, turn)];
  }
}

/** Undefined if no node has answered. */
type Answer<T> = { result: T } | undefined;

/** The attempts of one call. Another follows a failure if that is safe and time is left. */
class Attempts<T> {
  /** What the last attempt has left of the call's time. One stall of this process would use up a deadline on the clock. */
  #leftMs = 0;
  /** Whether the caller has its result. An attempt that ran beside the successful one may still be open. */
  #isOver = false;
  readonly #failures: string[] = [];
  /** The requests that have been sent, or may have been, and have not certainly failed. */
  #open = 0;

  constructor(
    private readonly hosts: Host[],
    private readonly timeoutMs: number,
    private readonly route: Route<T>,
    private readonly body: string | undefined,
    /** The addresses to leave out. Each attempt adds its own. */
    private readonly tried: Endpoint[],
  ) {}

  async run(): Promise<T> {
    const lookups: Promise<unknown>[] = [];
    for (const host of this.hosts) {
      const lookup = host.refresh();
      if (lookup) lookups.push(lookup.wait());
    }
    let leftMs = this.timeoutMs;
    if (lookups.length > 0) {
      const waitMs = Math.min(STALE_WAIT_MS, leftMs / 4);
      const isFresh = await settlesWithin(Promise.all(lookups), waitMs);
      if (!isFresh) leftMs -= waitMs;
    }
    try {
      const answer = (await this.#tryKnown(leftMs)) ?? (await this.#tryAfterLookups());
      if (answer) return answer.result;
    } finally {
      this.#isOver = true;
    }
    const reasons = this.#failures.length > 0 ? this.#failures : this.hosts.map((host) => host.whyUnusable);
    throw new UnavailableError(`no answer from Murmurate: ${reasons.join('; ')}`, this.#open > 0);
  }

  get #isSafeToSend(): boolean {
    return this.route.idempotent || this.#open === 0;
  }

  /** Tries the known addresses that the call has yet to try, the suspect ones last. */
  #tryKnown(leftMs: number): Promise<Answer<T>> | undefined {
    if (!this.#isSafeToSend) return undefined;
    this.#leftMs = leftMs;
    const untried = this.#untried();
    const endpoint = untried.find(({ health }) => !health.isSuspect) ?? untried[0];
    if (!endpoint) return undefined;
    this.tried.push(endpoint);
    return untried.length === 1 ? this.#attempt(endpoint, leftMs, leftMs) : this.#tryBeforeOthers(endpoint, leftMs);
  }

  /** Tries one address, and then the other known ones. */
  async #tryBeforeOthers(endpoint: Endpoint, leftMs: number): Promise<Answer<T>> {
    // An address that drops packets must leave half of the time for the next one, even if stalls have prolonged its half.
    const halfMs = leftMs / 2;
    const first = this.#attempt(endpoint, halfMs, leftMs);
    const goesInTurn = !this.route.idempotent || (await settlesWithin(first, halfMs));
    if (goesInTurn) return (await first) ?? this.#tryKnown(Math.max(this.#leftMs, halfMs));
    // The node may only be waiting for a slow owner, so its attempt goes on beside the next.
    endpoint.health.suspect();
    const rest = Promise.resolve(this.#tryKnown(halfMs));
    return Promise.race([first.then((answer) => answer ?? rest), rest.then((answer) => answer ?? first)]);
  }

  /** Waits for the first addresses of a name, or for the new address of a node that may have moved. */
  async #tryAfterLookups(): Promise<Answer<T>> {
    let lookups = this.hosts.flatMap((host) => host.awaitedLookup ?? []);
    while (this.#isSafeToSend && this.#leftMs > 0) {
      let leftMs = this.#leftMs;
      // A lookup may also have ended during the last attempt.
      if (this.#untried().length === 0) {
        lookups = lookups.filter(({ isPending }) => isPending);
        if (lookups.length === 0) break;
        leftMs -= await Promise.race(lookups.map((lookup) => lookup.wait()));
        if (leftMs <= 0) break;
      }
      const answer = await this.#tryKnown(leftMs);
      if (answer) return answer;
    }
    return undefined;
  }

  #untried(): Endpoint[] {
    const untried: Endpoint[] = [];
    for (const host of this.hosts) {
      for (const endpoint of host.endpoints) {
        const isSkipped = this.route.skipsHung && endpoint.health.isHung;
        if (!isSkipped && !this.tried.includes(endpoint)) untried.push(endpoint);
      }
    }
    return untried;
  }

  /** Tries one address, twice if its connection breaks and that is safe. `turnMs` is the time after which the next address gets its turn. */
  async #attempt(endpoint: Endpoint, turnMs: number, totalMs: number): Promise<Answer<T>> {
    this.#open++;
    try {
      let outcome = await this.#send(endpoint, turnMs, totalMs);
      const resends = isBroken(outcome) && this.route.idempotent && outcome.leftMs > 0 && !this.#isOver;
      if (resends) outcome = await this.#resend(endpoint, turnMs, outcome.leftMs);
      this.#leftMs = outcome.leftMs;
      const result = interpret(this.route, outcome, endpoint);
      endpoint.health.trust();
      return { result };
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      endpoint.health.suspect();
      this.#failures.push(error.message);
      if (!error.maybeApplied) this.#open--;
      return undefined;
    }
  }

  #send(endpoint: Endpoint, turnMs: number, totalMs: number): Promise<Outcome> {
    // An overloaded node must answer before the call fails open, or is repeated at the next address.
    const patienceMs = this.route.idempotent ? turnMs : totalMs;
    const reuse = this.route.idempotent ? 'at once' : 'checked';
    return endpoint.send({ path: targetOf(this.route), body: this.body, connectMs: turnMs, totalMs, patienceMs, reuse });
  }

  /** Sends an idempotent call once more after its connection has broken. */
  #resend(endpoint: Endpoint, turnMs: number, leftMs: number): Promise<Outcome> {
    this.#open++; // the broken request may have taken effect, whatever becomes of this one
    const times = { connectMs: leftMs, totalMs: leftMs, patienceMs: Math.min(turnMs, leftMs) };
    // A proxy that has closed one idle connection has probably closed the older ones too.
    return endpoint.send({ path: targetOf(this.route), body: this.body, ...times, reuse: 'never' });
  }
}

function targetOf({ path, query }: Route<unknown>): string {
  return query ? `${path}?${query.toString()}` : path;
}

/** Whether the connection has closed under a request. Some proxies send a 408 as they close an idle one. */
function isBroken(outcome: Outcome): boolean {
  return 'status' in outcome ? outcome.status === 408 : outcome.wasSent && !outcome.isTimeout;
}

function rotate<T>(items: T[], by: number): T[] {
  const start = by % Math.max(items.length, 1);
  return [...items.slice(start), ...items.slice(0, start)];
}

/** Ends the detail of a node that failed to start. Any other 503, such as a proxy's, proves nothing. */
const NOT_CHARGED = 'nothing was charged';

/** Goes by the body, not the status, because a policy can deny with any status. */
function interpret<T>(route: Route<T>, outcome: Outcome, endpoint: Endpoint): T {
  const origin = endpoint.label;
  if (!('status' in outcome)) throw new UnavailableError(`${origin}: ${outcome.reason}`, outcome.wasSent);
  const { status, text } = outcome;
  const body = parse(text);
  if (route.isResult(body)) return body;
  // A proxy's size limit is not an outage, or a caller could reach the failure mode with a large request.
  if (status === 413 && !isProblem(body)) {
    const detail = `${origin}: the call is too large`;
    throw new RefusedError({ type: 'about:blank', title: 'Content Too Large', status, detail });
  }
  // Nor is a proxy's refusal of the token, which no wait would end.
  if ((status === 401 || status === 403) && !isProblem(body)) {
    const detail = `${origin}: access was denied with status ${status}; check the token`;
    throw new RefusedError({ type: 'about:blank', title: 'Refused', status, detail });
  }
  const isClientError = status >= 400 && status < 500;
  if (route.optional && isClientError) {
    throw new RefusedError({ type: 'about:blank', title: 'Refused', status, detail: `${origin}: refused ${route.path}` });
  }
  const wrongAddress = status === 404 ? endpoint.explainPath(route.path) : undefined;
  if (!isProblem(body)) throw new UnavailableError(wrongAddress ?? `${origin}: unexpected response with status ${status}`, true);
  // A node also answers 404 for an unknown policy, and then names the field.
  const lacksPath = status === 404 && body.field === undefined;
  if (lacksPath && route.missingIsOutage) throw new UnavailableError(wrongAddress ?? `${origin}: has no ${route.path}`, false);
  if (lacksPath && wrongAddress) throw new RefusedError({ ...body, detail: wrongAddress });
  throw errorOf(body, origin, status);
}

/** Returns the error for a problem that a node has reported. */
export function errorOf(problem: Problem, origin: string, status = problem.status): RefusedError | UnavailableError {
  if (status < 500) return new RefusedError(problem);
  return new UnavailableError(`${origin}: ${problem.detail}`, !problem.detail.endsWith(NOT_CHARGED));
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

export function isDecision(value: unknown): value is Decision {
  return isObject(value) && typeof value.allowed === 'boolean' && typeof value.remaining === 'number';
}

export function isProblem(value: unknown): value is Problem {
  return isObject(value) && typeof value.status === 'number' && typeof value.detail === 'string';
}

/** Encodes a body. JSON would turn NaN into null, which a node reads as a field that was left out. */
export function encode(body: unknown): string {
  if (!isObject(body)) throw new TypeError(`expected an object such as { policy, key }, got ${typeof body}`);
  const json = JSON.stringify(body);
  // A replacer makes encoding several times slower, so it runs only if it can find something.
  if (!json.includes('null')) return json;
  return JSON.stringify(body, (name, value: unknown) => {
    if (typeof value === 'number' && !Number.isFinite(value))
      throw new TypeError(`${name}: expected a finite number, got ${value}`);
    return value;
  });
}
