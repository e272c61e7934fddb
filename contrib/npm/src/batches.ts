import { Batcher, type Pending } from './batcher.js';
import { RefusedError, type UnavailableError } from './errors.js';
import { isolatingStragglers } from './stragglers.js';
import { errorOf, isDecision, isObject, isProblem, type Route, type Transport } from './transport.js';
import type { Decision, Problem } from './types.js';
import { isAdmitAnswer, type AdmitAnswer } from './verdict.js';

/** The largest call that a node reads. */
export const MAX_CALL_BYTES = 1 << 20;
/** A node never makes a call of this size wait for memory. With its headers, it fits into 4 KiB. */
export const SMALL_CALL_BYTES = 3 << 10;
/** For the commas and the enclosing object of a batch. */
const ENVELOPE_BYTES = 1024;
/** How long admissions go alone after a proxy has refused a batch. */
const AVOID_MS = 60_000;
/** Part of the detail of a node that has no room for a call. */
const NO_MEMORY = 'no memory left for requests';

export const ADMIT: Route<AdmitAnswer> = { path: '/v1/admit', idempotent: true, isResult: isAdmitAnswer, missingIsOutage: true };

export type AdmitBatcher = Batcher<AdmitAnswer>;

interface Results<T> {
  results: (T | { error: Problem })[];
}

/** Returns a batcher of checks. `idempotent` says that each has an id, so that a batch is safe to repeat. */
export function checkBatcher(transport: Transport, idempotent: boolean): Batcher<Decision> {
  async function send(batch: Pending<Decision>[]): Promise<void> {
    const route = { path: '/v1/check/batch', idempotent, skipsHung: true, isResult: hasResults(batch, isDecision) };
    const checks = batch.map(({ json }) => json);
    try {
      const answer = await transport.send(route, `{"checks":[${checks.join()}]}`);
      handOut(batch, answer, isDecision);
    } catch (error) {
      if (batch.length > 1 && isAboutContent(error)) {
        // Nothing was charged. One caller's malformed check must not fail the others.
        const half = batch.length >> 1;
        await Promise.all([send(batch.slice(0, half)), send(batch.slice(half))]);
        return;
      }
      for (const { reject } of batch) reject(error);
    }
  }

  return new Batcher(MAX_CALL_BYTES - ENVELOPE_BYTES, send);
}

/** Returns a batcher of the middleware's calls. A large call goes alone, so that it cannot delay or fail the others. */
export function admitBatcher(transport: Transport, idempotent: boolean): AdmitBatcher {
  const singleRoute = { ...ADMIT, idempotent, skipsHung: true };
  let singlyUntil = 0;

  function sendAlone({ json, resolve, reject }: Pending<AdmitAnswer>): Promise<void> {
    return transport.send(singleRoute, json).then(resolve, reject);
  }

  async function sendSingly(batch: Pending<AdmitAnswer>[]): Promise<void> {
    await Promise.all(batch.map(sendAlone));
  }

  function send(batch: Pending<AdmitAnswer>[]): Promise<void> {
    if (batch.length === 1 && batch[0]) return sendAlone(batch[0]);
    return performance.now() < singlyUntil ? sendSingly(batch) : sendTogether(batch);
  }

  async function sendTogether(batch: Pending<AdmitAnswer>[]): Promise<void> {
    const isResult = hasResults(batch, isAdmitAnswer);
    const route = { path: '/v1/admit/batch', idempotent, skipsHung: true, optional: true, isResult };
    const calls = batch.map(({ json }) => json);
    try {
      const answer = await transport.send(route, `{"admissions":[${calls.join()}]}`);
      handOut(batch, answer, isAdmitAnswer);
    } catch (error) {
      if (error instanceof RefusedError) {
        // Nothing was charged, so each caller can get an answer of its own. A proxy may pass only /v1/admit.
        if (!isAboutContent(error)) singlyUntil = performance.now() + AVOID_MS;
        await sendSingly(batch);
        return;
      }
      for (const { reject } of batch) reject(error);
    }
  }

  // A larger batch could wait behind large requests until it times out, and its callers would then pass without a limit.
  return new Batcher(SMALL_CALL_BYTES, isolatingStragglers(send));
}

export function isOutOfMemory(error: UnavailableError): boolean {
  return error.message.includes(NO_MEMORY);
}

/** Whether one call of a batch can have caused an error. */
function isAboutContent(error: unknown): boolean {
  return error instanceof RefusedError && [400, 413].includes(error.status);
}

/** Returns a test for a body that has an answer or a problem for each call. */
function hasResults<T>(batch: Pending<T>[], isAnswer: Route<T>['isResult']): Route<Results<T>>['isResult'] {
  const isItem = (item: unknown): boolean => isAnswer(item) || (isObject(item) && isProblem(item.error));
  return (body): body is Results<T> =>
    isObject(body) && Array.isArray(body.results) && body.results.length === batch.length && body.results.every(isItem);
}

function handOut<T>(batch: Pending<T>[], { results }: Results<T>, isAnswer: Route<T>['isResult']): void {
  results.forEach((result, i) => {
    if (isAnswer(result)) batch[i]?.resolve(result);
    else batch[i]?.reject(errorOf(withoutIndex(result.error), 'a node'));
  });
}

/** Removes a call's position in a batch that its caller never saw. */
function withoutIndex(problem: Problem): Problem {
  const index = /^(checks|admissions)\[\d+\](\.|: )?/;
  return { ...problem, detail: problem.detail.replace(index, ''), field: problem.field?.replace(index, '') };
}
