import { setTimeout as sleep } from 'node:timers/promises';

/** How many requests in a row must get no response before a node is down. One lost request proves nothing. */
const FAILURES_UNTIL_DOWN = 3;
/** The pause between probes. With the default timeout, a hung node is then skipped after 2 to 3 seconds. */
const PROBE_INTERVAL_MS = 500;

/** What has happened since a node's last response. */
interface Silence {
  failures: number;
  hasTimeout: boolean;
  hasFailedProbe: boolean;
  isDown: boolean;
}

/**
 * What the client knows about one node.
 *
 * After a failed call the node is suspect: it is tried last, and probed until it is ready or a call succeeds.
 * It is down once several requests in a row have had no response at all. One of them must be a probe, because
 * a caller can make its own calls fail, and must not switch off the limits for everybody.
 */
export class Health {
  readonly #origin: string;
  readonly #isReady: () => Promise<boolean>;
  #silence: Silence | undefined;
  #suspect = false;
  #probing = false;
  #closed = false;

  /** `isReady` sends one probe, and does not reject. */
  constructor(origin: string, isReady: () => Promise<boolean>) {
    this.#origin = origin;
    this.#isReady = isReady;
  }

  get isSuspect(): boolean {
    return this.#suspect;
  }

  /** Whether a request has got no response since the last one that did. */
  get isSilent(): boolean {
    return this.#silence !== undefined;
  }

  /** Whether a call would only wait for its timeout. A node that refuses connections costs no time to try. */
  get isHung(): boolean {
    return this.#silence !== undefined && this.#silence.isDown && this.#silence.hasTimeout;
  }

  /** Records a response, whatever its status. */
  responded(): void {
    if (this.#silence?.isDown) console.error(`murmurate: ${this.#origin} is answering again`);
    this.#silence = undefined;
  }

  /** Records a request that got no response. */
  missed(reason: string, { isTimeout, isProbe }: { isTimeout: boolean; isProbe: boolean }): void {
    if (this.#closed) return;
    // The node has answered other requests while this probe waited.
    if (isProbe && !this.#suspect) return;
    this.#silence ??= { failures: 0, hasTimeout: false, hasFailedProbe: false, isDown: false };
    const silence = this.#silence;
    silence.failures++;
    silence.hasTimeout ||= isTimeout;
    silence.hasFailedProbe ||= isProbe;
    const isProven = silence.hasFailedProbe && silence.failures >= FAILURES_UNTIL_DOWN;
    if (!isProven || silence.isDown) return;
    silence.isDown = true;
    console.error(`murmurate: ${this.#origin} is not answering (${reason}); probing it in the background`);
  }

  trust(): void {
    this.#suspect = false;
  }

  suspect(): void {
    this.#suspect = true;
    if (!this.#probing) void this.#probeUntilReady();
  }

  close(): void {
    this.#closed = true;
  }

  async #probeUntilReady(): Promise<void> {
    this.#probing = true;
    // After a timeout there is no pause, because callers keep waiting until a probe has failed too.
    if (!this.#silence?.hasTimeout) await pause();
    while (this.#suspect && !this.#closed) {
      const isReady = await this.#isReady();
      if (isReady) this.trust();
      await pause();
    }
    this.#probing = false;
  }
}

function pause(): Promise<void> {
  return sleep(PROBE_INTERVAL_MS, undefined, { ref: false });
}
