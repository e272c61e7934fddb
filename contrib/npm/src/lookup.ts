import { randomBytes } from 'node:crypto';
import dns from 'node:dns';
import * as timers from 'node:timers';

import { Timeout } from './timeout.js';

/** Read once, because a lookup can outlive the fake timers of an application's test. */
const { clearInterval, setInterval } = timers;

const TICK_MS = 25;
/** The longest wait for a thread pool that is never free, beyond the timeout. */
const MAX_QUEUED_MS = 30_000;

/**
 * One call of `dns.lookup`, with a timeout that runs only while libuv's thread pool is free.
 *
 * A lookup queues behind the application's hashes and file operations, and Node.js does not say when it starts. So each
 * tick gives the pool a trivial job, and counts only if the job is done by the next tick. One job behind the lookup
 * would not do, because libuv starts only one waiting lookup for each pass through its queue.
 *
 * `dns.resolve` needs no thread, but it ignores the hosts file and the system's other sources of names.
 */
export class Lookup {
  readonly #timeoutMs: number;
  readonly #ticker = setInterval(this.#tick.bind(this), TICK_MS);
  readonly #limit = new Timeout(this.#end.bind(this));
  readonly #ended: Promise<void>;
  #wake: (() => void) | undefined;
  #job: 'queued' | 'late' | 'done' | 'done late' = 'done';
  #countedMs = 0;

  /** A lookup cannot be canceled, so `onResult` may come after the timeout. */
  constructor(name: string, timeoutMs: number, onResult: (result: string[] | Error) => void) {
    this.#timeoutMs = timeoutMs;
    this.#ended = new Promise((resolve) => (this.#wake = resolve));
    this.#limit.start(timeoutMs + MAX_QUEUED_MS);
    const hints = process.platform === 'win32' ? 0 : dns.ADDRCONFIG; // as in net.connect
    const found = new Promise<string[] | Error>((resolve) => {
      dns.lookup(name, { all: true, hints }, (error, addresses) => {
        resolve(error ?? alternateFamilies(addresses));
      });
    });
    const finish = (result: string[] | Error): void => {
      onResult(result);
      this.#end();
    };
    found.then(finish, finish);
    this.#queueJob();
  }

  /** Whether the lookup has neither finished nor timed out. */
  get isPending(): boolean {
    return this.#wake !== undefined;
  }

  /** Waits while the lookup is pending, and returns the milliseconds of that wait in which the pool was free. */
  async wait(): Promise<number> {
    const before = this.#countedMs;
    await this.#ended;
    return this.#countedMs - before;
  }

  #tick(): void {
    if (this.#job === 'queued') this.#job = 'late';
    if (this.#job === 'late') return;
    if (this.#job === 'done') this.#countedMs += TICK_MS;
    if (this.#countedMs >= this.#timeoutMs) this.#end();
    else this.#queueJob();
  }

  #queueJob(): void {
    this.#job = 'queued';
    randomBytes(1, () => {
      this.#job = this.#job === 'late' ? 'done late' : 'done';
    });
  }

  #end(): void {
    clearInterval(this.#ticker);
    this.#limit.clear();
    this.#wake?.();
    this.#wake = undefined;
  }
}

/** Orders addresses so that a network that drops all of IPv6 or IPv4 costs one attempt (RFC 8305, section 4). */
function alternateFamilies(addresses: dns.LookupAddress[]): string[] {
  const preferredFamily = addresses[0]?.family;
  const preferred = addresses.filter(({ family }) => family === preferredFamily);
  const others = addresses.filter(({ family }) => family !== preferredFamily);
  const alternating = addresses.flatMap((_, i) => [preferred[i], others[i]]);
  return alternating.flatMap((entry) => entry?.address ?? []);
}
