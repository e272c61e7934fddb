import { inspect } from 'node:util';

import { isUsage, type Reported } from './charge.js';
import type { ModelCall, Settlement } from './types.js';

type Fields = Record<string, unknown>;

/** The most calls that a node takes in one settlement. */
const MAX_CALLS = 1000;

/** Joins what the handler of one request reports into one settlement. */
export class Reports {
  /** One cost for all limits. If it is set, there are no other costs. */
  #cost: number | undefined;
  #named: { costs?: Fields; amounts?: Fields; usage?: Fields; calls?: ModelCall[] } = {};
  /** Apart from the costs, because a stream names its model long before its usage, and that must not use up the receipt. */
  #model: string | undefined;
  /** Whether more counts are to come. Undefined if the handler does not mark its reports. */
  #partial: boolean | undefined;

  get isEmpty(): boolean {
    return this.#cost === undefined && !hasFields(this.#named);
  }

  get hasUsage(): boolean {
    return this.#named.usage !== undefined || this.#named.calls !== undefined;
  }

  /** Replaces the costs and the usage of earlier reports name by name. */
  merge({ cost, costs, amounts, usage, model, partial }: Reported): void {
    if (model) this.#model = model;
    if (cost !== undefined) {
      this.#cost = cost;
      this.#named = {};
      this.#partial = undefined;
      return;
    }

    const named = this.#named;
    if (!hasFields({ ...costs, ...amounts, ...usage })) {
      // Only counts can complete a stream, and the empty events that follow its usage do not reopen it.
      if (partial && !named.usage) this.#partial = true;
      return;
    }
    const marks = partial !== undefined || this.#partial !== undefined;
    if (marks) this.#partial = partial ?? false;
    this.#cost = undefined;
    if (costs) named.costs = { ...named.costs, ...costs };
    if (amounts) named.amounts = { ...named.amounts, ...amounts };
    if (usage && hasFields(usage)) named.usage = mergeUsage(named.usage, usage);
  }

  /** Adds a finished call. It throws for a mistake, for which a node would refuse the other calls too. */
  add(call: ModelCall): void {
    const { usage, model }: Fields = { ...call };
    const copy = isUsage(usage) ? mergeUsage(undefined, usage) : {};
    if (!hasFields(copy) || typeof (model ?? '') !== 'string') {
      throw new TypeError(`expected a provider's { usage, model }, got ${inspect({ usage, model })}`);
    }
    this.#named.calls ??= [];
    if (this.#named.calls.length === MAX_CALLS) throw new RangeError(`a request can add at most ${MAX_CALLS} calls`);
    this.#named.calls.push({ usage: copy, model: call.model });
    this.#cost = undefined;
  }

  /** `aborted` says that the handler did not run to its end. */
  settlement(receipt: string, aborted: boolean): Settlement {
    if (this.#cost !== undefined) return { receipt, cost: this.#cost };
    // A provider sends its counts last, so a handler that aborts has probably missed them. The costs
    // that it has counted itself are right at any time.
    const partial = this.#partial ?? (aborted && this.hasUsage);
    return { receipt, ...this.#named, model: this.#model, partial } as Settlement;
  }
}

function hasFields(fields: object): boolean {
  return Object.keys(fields).length > 0;
}

/** A later field replaces an earlier one, except with null or 0, which is how events spell the counts that they do not repeat. */
function mergeUsage(earlier: unknown, later: Fields): Fields {
  const merged = new Map(Object.entries(isUsage(earlier) ? earlier : {}));
  for (const [name, value] of Object.entries(later)) {
    const saysNothing = value === null || value === undefined || (value === 0 && merged.has(name));
    if (saysNothing) continue;
    merged.set(name, isUsage(value) ? mergeUsage(merged.get(name), value) : value);
  }
  return Object.fromEntries(merged);
}
