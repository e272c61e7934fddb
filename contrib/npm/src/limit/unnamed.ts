import { createHash } from 'node:crypto';

import { chosenApplication } from './application.js';
import { knownRank, rankByCreation, recordCreation, type Creation, type Form } from './creation.js';
import { doubtApplication, doubtCode, doubtOrder } from './doubt.js';
import { lastingName, type Address, type Identity } from './lasting.js';
import { Origin, type Factory } from './origin.js';
import type { Rank } from './rank.js';
import { ratesOf } from './rates.js';

/** A node shows less than this of a name in headers. */
const MAX_LABEL_LENGTH = 128;

interface Options {
  limit?: unknown;
  name?: unknown;
  key?: unknown;
  application?: string | undefined;
}

/**
 * A `limit` without a `name`. It has a counter for each place where it is used.
 *
 * If the application has chosen a name, the adapters call `nameByAddress`, or `nameByCreation` where they find no address.
 * Otherwise they call `nameAt` and `nameByOrigin`, which derive a name from the place and the code.
 *
 * All instances must arrive at the same names, also while they run different releases of this
 * package. So a name contains nothing that a caller has sent, and its derivation must not change.
 */
export class UnnamedLimit {
  /**
   * What tells apart the limits in one place, whatever their order. Those of one kind are numbered.
   * The count and any longer periods are left out, so that changing them keeps the counter.
   */
  readonly kind: string;
  readonly origin: Origin;
  readonly #period: string;
  readonly #key: Identity['key'];
  readonly #form: Form;
  readonly #creation: Creation;
  readonly #option: string | undefined;
  #application: string | undefined;
  readonly #names = new Map<string, string>();

  /** Returns undefined for options that need no default name. `subject` describes what is limited, if that is known. */
  static of(options: Options, factory: Factory, form: Form = 'middleware', subject = ''): UnnamedLimit | undefined {
    if (options.limit === undefined || options.name !== undefined) return undefined;
    return new UnnamedLimit(options, factory, form, subject);
  }

  private constructor({ limit, key, application }: Options, factory: Factory, form: Form, subject: string) {
    const hasFixedRate = typeof limit !== 'function';
    this.#period = hasFixedRate ? String(ratesOf(limit).shortestMs) : 'any';
    this.#key = key ? 'key' : 'address';
    this.#form = form;
    this.#option = application;
    this.kind = `${this.#period} ${hasFixedRate ? 'ms' : 'period'} by ${this.#key}`;
    this.origin = new Origin(factory, digest([this.kind, subject]));

    this.#creation = { id: this.origin.id, traits: [form, this.kind, application].join('\n') };
    recordCreation(this.#creation);
  }

  /** The name that the application has chosen, or "". It is read at the first request, by which dotenv or the like has run. */
  get application(): string {
    this.#application ??= chosenApplication(this.#option);
    return this.#application;
  }

  /** Returns a text that is equal for the limits that tie at an address. */
  identityAt({ method, pattern }: Address): string {
    return `${this.application}\n${method}\n${pattern}\n${this.kind}`;
  }

  /** Names the counter at an address. The caller keeps the result. */
  nameByAddress(address: Address, rank: Rank): string {
    this.origin.serve();
    const { application } = this;
    const name = lastingName({ ...address, application, period: this.#period, key: this.#key }, rank.ordinal + 1);
    doubtApplication(application, name);
    if (rank.isTied()) doubtOrder(this, name, true);
    return name;
  }

  /**
   * Names the counter of a limit that is somewhere near an address, where no framework shows it. `isRival` is true
   * for the limits that may be there too. The form ends the pattern, so that no limit that is shown has the same name.
   */
  nameByCreation({ method, pattern }: Address, isRival: (other: Creation) => boolean = () => true): string {
    return this.#cached(`${method}\n${pattern}\n`, () => {
      const address = { method, pattern: `${pattern} ${this.#form}`.trimStart() };
      const identity = this.identityAt(address);
      const rank = knownRank(this.#creation, identity) ?? rankByCreation(this.#creation, identity, isRival);
      return this.nameByAddress(address, rank);
    });
  }

  /** Names the counter at a place that the framework has identified. Only `label` appears in headers. */
  nameAt(label: string, rank: Rank, detail: string | number = rank.ordinal): string {
    const place = `${label}\n${detail}`;
    return this.#cached(place, () => {
      const application = this.application || this.origin.application;
      const readable = label.replace(/[^ -~]/g, ' ').slice(0, MAX_LABEL_LENGTH);
      const name = `${readable}\n${digest([application, this.kind, place])}`;
      doubtApplication(application, name);
      if (this.application) doubtCode(this, name);
      else if (rank.isTied()) doubtOrder(this, name, false);
      return name;
    });
  }

  /** Names the counter at a place that may look like another, by also using the code that created the limit. */
  nameByOrigin(label: string, detail: string | number = ''): string {
    this.origin.serve();
    return this.nameAt(label, this.origin, `${detail}\n${this.origin.id}`);
  }

  #cached(place: string, derive: () => string): string {
    let name = this.#names.get(place);
    if (name === undefined) {
      name = derive();
      this.#names.set(place, name);
    }
    return name;
  }
}

function digest(parts: string[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}
