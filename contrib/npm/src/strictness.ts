import type { components } from './openapi.js';

type Told = components['schemas']['Strictness'];

/** What a client knows before a node has answered. No node has this version. */
const UNKNOWN = { version: 'none', hasStrict: true, ordinary: new Set<string>() };

/** Which policies the node that answered last has called strict. Their requests are denied while no node answers. */
export class Strictness {
  #known = UNKNOWN;

  /** Each request states it, so that a node lists its policies only when they have changed. */
  get version(): string {
    return this.#known.version;
  }

  /** Reads the field `strictness` of a node's answer to a check. */
  learnFrom(answer: { strictness?: Told }): void {
    const told = answer.strictness;
    // A node of release 0.7 does not tell, and may have other policies than the node before it.
    if (!told) {
      this.#known = UNKNOWN;
      return;
    }
    const { version, strict, ordinary } = told;
    // The version goes into a header.
    if (strict && ordinary && /^\w+$/.test(version)) {
      this.#known = { version, hasStrict: strict.length > 0, ordinary: new Set(ordinary) };
    }
  }

  /** Whether a check may pass uncounted. A policy that no node has listed may be new, and strict. */
  admits(policy: unknown): boolean {
    if (typeof policy === 'string' && policy !== '') return this.#known.ordinary.has(policy);
    return !this.#known.hasStrict;
  }
}
