// A node that is cut off from a key's owner refuses its quota, although the other nodes can decide it.

/** Ends the detail of a refusal that has certainly not been counted. */
const NOT_APPLIED = 'this attempt changed no durable count';
const MAYBE_APPLIED = '; another node has not answered, so the call may have been applied';
/** The causes of a refusal that may be due to the node that was asked. */
const CAUSES: unknown[] = ['owner_unreachable', 'not_stored'];

type Fields = Record<string, unknown>;

/** An answer to /v1/admit has its decision in a field. */
function decisionOf(answer: Fields): Fields {
  return (answer.decision as Fields | undefined) ?? answer;
}

function isRefusal(answer: Fields): boolean {
  const { allowed, source, cause } = decisionOf(answer);
  return allowed === false && source === 'fail_closed' && CAUSES.includes(cause);
}

function answersOf(result: Fields): Fields[] {
  return (result.results as Fields[] | undefined) ?? [result];
}

/** The calls of one request, or of one batch, and their answers so far. */
export class Refusals {
  /** The name of a batch's list of calls. */
  readonly #field: string | undefined;
  readonly #calls: Fields[];
  readonly #answers: Fields[];

  /** Returns undefined if `result`, the result of the request with `body`, has no refusal. */
  static of(body: string, result: unknown): Refusals | undefined {
    return answersOf(result as Fields).some(isRefusal) ? new Refusals(JSON.parse(body) as Fields, result as Fields) : undefined;
  }

  private constructor(request: Fields, result: Fields) {
    this.#field = 'results' in result ? Object.keys(request)[0] : undefined;
    this.#calls = this.#field === undefined ? [request] : (request[this.#field] as Fields[]);
    this.#answers = answersOf(result);
  }

  get result(): unknown {
    return this.#field === undefined ? this.#answers[0] : { results: this.#answers };
  }

  /** Returns a request for the refused calls that would not count twice, if there are any. */
  request(): string | undefined {
    const calls = this.#repeatable().map((i) => this.#calls[i]);
    if (calls.length === 0) return undefined;
    return JSON.stringify(this.#field === undefined ? calls[0] : { [this.#field]: calls });
  }

  /** Whether `body` has an answer for each call of `request()`. */
  readonly isResult = (body: unknown): body is Fields => {
    const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;
    if (!isObject(body)) return false;
    if (this.#field === undefined) return 'allowed' in body || 'needs' in body;
    return Array.isArray(body.results) && body.results.length === this.#repeatable().length && body.results.every(isObject);
  };

  /** Takes the result of `request()`. A node with other policies may find a call invalid or incomplete; its refusal then stands. */
  replace(result: Fields): void {
    const answers = answersOf(result);
    this.#repeatable().forEach((i, k) => {
      const answer = answers[k];
      if (typeof answer?.allowed === 'boolean') this.#answers[i] = answer;
    });
  }

  /** Records that a node may have executed `request()` without answering. */
  noteDoubt(): void {
    for (const i of this.#repeatable()) {
      const decision = decisionOf(this.#answers[i] ?? {});
      decision.detail = String(decision.detail) + MAYBE_APPLIED;
    }
  }

  #repeatable(): number[] {
    return this.#answers.flatMap((answer, i) => {
      const call = this.#calls[i];
      const countsOnce = Boolean(call?.id) || call?.peek === true;
      const isUncharged = String(decisionOf(answer).detail).endsWith(NOT_APPLIED);
      return isRefusal(answer) && (countsOnce || isUncharged) ? [i] : [];
    });
  }
}
