/**
 * Tells that a response has ended or its caller has left. Creating and aborting an AbortSignal
 * is expensive, so only the requests that wait for a body, a delay or their own end get one.
 */
export class Departure {
  #aborted = false;
  #controller: AbortController | undefined;

  get aborted(): boolean {
    return this.#aborted;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#aborted) this.#controller.abort('closed');
    return this.#controller.signal;
  }

  abort(): void {
    this.#aborted = true;
    this.#controller?.abort('closed');
  }
}
