import { MurmurateError } from './errors.js';

/** Counts a client's unfinished calls, so that it can wait for them before it closes. */
export class InFlight {
  #count = 0;
  #closed: PromiseWithResolvers<void> | undefined;

  /** Throws after `close`. Otherwise `end` must follow. */
  begin(): void {
    if (this.#closed) throw new MurmurateError('the client is closed');
    this.#count++;
  }

  end(): void {
    this.#count--;
    if (this.#count === 0) this.#closed?.resolve();
  }

  /** Refuses further calls, and waits for those that have begun. */
  close(): Promise<void> {
    this.#closed ??= Promise.withResolvers();
    if (this.#count === 0) this.#closed.resolve();
    return this.#closed.promise;
  }
}
