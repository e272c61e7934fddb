import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

/** Read once, because a timer can outlive the fake timers of an application's test. */
const { clearTimeout, setImmediate, setTimeout } = timers;

/** More than the turns of the event loop that a connection, a TLS handshake and a response take together. */
const STEPS = 8;

/**
 * A timeout that is cheap to start again. It does not keep the process alive.
 *
 * A node must not be blamed for time in which this process was throttled or busy. So the wait has several steps, of
 * which a stall of any length uses up only one, and the event loop reads its sockets once more before `expire`.
 */
export class Timeout {
  readonly #expire: () => void;
  /** While it is set, it fires before the current step ends, or when it does. */
  #timer: NodeJS.Timeout | undefined;
  #stepMs = 0;
  #stepStartedAt = 0;
  /** Undefined while the timeout is stopped. */
  #stepsLeft: number | undefined;

  constructor(expire: () => void = () => undefined) {
    this.#expire = expire;
  }

  /** The time until the timeout expires, or 0 while it is stopped. */
  get leftMs(): number {
    if (!this.#stepsLeft) return 0;
    const usedOfStepMs = Math.min(performance.now() - this.#stepStartedAt, this.#stepMs);
    return this.#stepsLeft * this.#stepMs - usedOfStepMs;
  }

  /** Calls `expire` after about `ms`. It replaces an earlier start. */
  start(ms: number): void {
    const stepMs = Math.max(Math.ceil(ms / STEPS), 1);
    this.#stepsLeft = STEPS;
    this.#stepStartedAt = performance.now();
    // Moving the timer for each request would cost more than letting it fire early now and then.
    if (this.#timer && stepMs === this.#stepMs) return;
    clearTimeout(this.#timer);
    this.#stepMs = stepMs;
    this.#wakeAfter(stepMs);
  }

  /** Stops the timeout, and keeps its timer for the next start. */
  stop(): void {
    this.#stepsLeft = undefined;
  }

  /** Stops the timeout, and frees its timer. */
  clear(): void {
    this.stop();
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #wakeAfter(ms: number): void {
    this.#timer = setTimeout(() => {
      this.#wake();
    }, ms).unref();
  }

  #wake(): void {
    this.#timer = undefined;
    if (this.#stepsLeft === undefined) return;
    const now = performance.now();
    const restOfStepMs = Math.floor(this.#stepStartedAt + this.#stepMs - now);
    // The timeout has been started again since the timer was set.
    if (restOfStepMs > 0) {
      this.#wakeAfter(restOfStepMs);
      return;
    }

    this.#stepsLeft--;
    this.#stepStartedAt = now;
    if (this.#stepsLeft > 0) {
      this.#wakeAfter(this.#stepMs);
      return;
    }
    setImmediate(() => {
      // An answer may have stopped the timeout meanwhile, and another request may have started it again.
      if (this.#stepsLeft === 0) this.#expire();
    });
  }
}

/** Waits for a promise, at most for a Timeout of `ms`. */
export function settlesWithin(promise: Promise<unknown>, ms: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timeout = new Timeout(() => {
      resolve(false);
    });
    const settled = (): void => {
      timeout.clear();
      resolve(true);
    };
    timeout.start(ms);
    promise.then(settled, settled);
  });
}
