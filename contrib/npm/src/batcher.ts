import { RefusedError } from './errors.js';
import { isDecision, isObject, isProblem, withoutId, type Transport } from './transport.js';
import type { Decision, Problem } from './types.js';

/** A node decides this many checks within one `cluster.deadline`. */
const MAX_CHECKS = 128;
/** A node reads 1 MiB. The rest is for the commas and the enclosing object. */
const MAX_BYTES = (1 << 20) - 1024;

interface Pending {
  json: string;
  resolve: (decision: Decision) => void;
  reject: (error: unknown) => void;
}

type Result = Decision | { error: Problem };

/** Sends the checks of one turn of the event loop in one request. It adds no timer. */
export class Batcher {
  readonly #transport: Transport;
  readonly #withIds: boolean;
  #pending: Pending[] = [];
  #bytes = 0;

  /** `withIds` says that every check has an id, so that a batch is safe to repeat. */
  constructor(transport: Transport, withIds: boolean) {
    this.#withIds = withIds;
    this.#transport = transport;
  }

  check(json: string): Promise<Decision> {
    const bytes = Buffer.byteLength(json);
    if (this.#pending.length === MAX_CHECKS || this.#bytes + bytes > MAX_BYTES) this.#flush();
    if (this.#pending.length === 0) {
      setImmediate(() => {
        this.#flush();
      });
    }
    this.#bytes += bytes;
    return new Promise((resolve, reject) => this.#pending.push({ json, resolve, reject }));
  }

  #flush(): void {
    if (this.#pending.length > 0) void this.#send(this.#pending);
    this.#pending = [];
    this.#bytes = 0;
  }

  async #send(batch: Pending[]): Promise<void> {
    const isResult = (body: unknown): body is { results: Result[] } =>
      isObject(body) &&
      Array.isArray(body.results) &&
      body.results.length === batch.length &&
      body.results.every(isItem);
    const bodyOf = (checks: string[]): string => `{"checks":[${checks.join()}]}`;
    try {
      const { results } = await this.#transport.send(
        { path: '/v1/check/batch', idempotent: this.#withIds, isResult },
        bodyOf(batch.map(({ json }) => json)),
        this.#withIds ? () => bodyOf(batch.map(({ json }) => withoutId(json))) : undefined,
      );
      results.forEach((result, i) => {
        if (isDecision(result)) batch[i]?.resolve(result);
        else batch[i]?.reject(new RefusedError(withoutIndex(result.error)));
      });
    } catch (error) {
      if (batch.length > 1 && error instanceof RefusedError && [400, 413].includes(error.status)) {
        // Nothing was charged. One caller's malformed check must not fail the others.
        const half = batch.length >> 1;
        await Promise.all([this.#send(batch.slice(0, half)), this.#send(batch.slice(half))]);
        return;
      }
      for (const { reject } of batch) reject(error);
    }
  }
}

function isItem(value: unknown): value is Result {
  return isDecision(value) || (isObject(value) && isProblem(value.error));
}

/** Removes the check's position in a batch that its caller never saw. */
function withoutIndex(problem: Problem): Problem {
  const index = /^checks\[\d+\](\.|: )?/;
  return { ...problem, detail: problem.detail.replace(index, ''), field: problem.field?.replace(index, '') };
}
