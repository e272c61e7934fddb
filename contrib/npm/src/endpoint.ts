import type { ConnectionOptions } from 'node:tls';

import { Health } from './health.js';
import type { Exchange, Outcome } from './http1/connection.js';
import { dialer, hostOf } from './http1/dial.js';
import { Pool } from './http1/pool.js';
import type { Strictness } from './strictness.js';

/** What all endpoints of a client have in common. */
export interface Settings {
  /** They are sent as they are, and so must be printable ASCII. */
  headers: Record<string, string>;
  tls: ConnectionOptions | undefined;
  timeoutMs: number;
  strictness: Strictness;
}

/** What an endpoint needs of its host. */
interface Owner {
  readonly endpoints: readonly Endpoint[];
  missed(isFirst: boolean): void;
}

interface Call {
  /** With its query, and percent-encoded. */
  path: string;
  /** The request is a POST if it has a body. */
  body?: string;
  connectMs: number;
  totalMs: number;
  /** The timeout that the node is told. */
  patienceMs: number;
  reuse: Exchange['reuse'];
  /** A probe does not keep the process alive. */
  isProbe?: boolean;
}

/** One IP address of a host, with its connections and health. */
export class Endpoint {
  readonly ip: string;
  /** Names the endpoint in errors and logs. */
  readonly label: string;
  readonly health: Health;
  readonly #origin: string;
  readonly #pathPrefix: string;
  readonly #headerLines: string;
  readonly #strictness: Strictness;
  readonly #pool: Pool;
  readonly #owner: Owner;
  #hasEverResponded = false;

  constructor(url: URL, ip: string, { headers, tls, timeoutMs, strictness }: Settings, owner: Owner) {
    this.ip = ip;
    this.label = ip === hostOf(url) ? url.origin : `${url.origin} (${ip})`;
    this.#owner = owner;
    this.#origin = url.origin;
    this.#pathPrefix = url.pathname.replace(/\/$/, '');
    this.health = new Health(this.label, () => this.#isReady(timeoutMs));
    const fields = Object.entries({ host: url.host, ...headers });
    this.#headerLines = fields.map(([name, value]) => `${name}: ${value}\r\n`).join('');
    this.#strictness = strictness;
    this.#pool = new Pool(dialer(url, ip, { ...tls }));
  }

  /** Sends one request. */
  send(call: Call): Promise<Outcome> {
    const { connectMs, totalMs, reuse, isProbe = false } = call;
    return new Promise((resolve) => {
      this.#pool.send({
        message: this.#message(call),
        connectMs,
        totalMs,
        reuse,
        keepsProcessAlive: !isProbe,
        onOutcome: (outcome) => {
          this.#record(outcome, isProbe);
          resolve(outcome);
        },
      });
    });
  }

  /** Says why `path` may have got a 404, if the path in the server's own address is a likely cause. */
  explainPath(path: string): string | undefined {
    const prefix = this.#pathPrefix;
    if (!prefix) return undefined;
    const missing = `${this.#origin}${prefix}${path} does not exist`;
    const at = `${prefix}/`.lastIndexOf('/v1/');
    if (at >= 0) return `${missing}; remove ${prefix.slice(at)} from the server's address, because the client adds the API's path`;
    return `${missing}; remove ${prefix} from the server's address, or if a proxy needs it, check that the proxy passes this path on`;
  }

  /** Like `close`, but lets the requests in flight finish. */
  retire(): void {
    this.health.close();
    this.#pool.drain();
  }

  close(): void {
    this.health.close();
    this.#pool.close();
  }

  #record(outcome: Outcome, isProbe: boolean): void {
    if ('status' in outcome) {
      this.#hasEverResponded = true;
      this.health.responded();
      return;
    }
    this.#owner.missed(!this.health.isSilent);
    this.health.missed(outcome.reason, { isTimeout: outcome.isTimeout, isProbe });
  }

  #message({ path, body, patienceMs }: Call): string {
    const timeoutLine = `x-murmurate-timeout-ms: ${Math.ceil(patienceMs)}\r\n`;
    const strictnessLine = `x-murmurate-strictness: ${this.#strictness.version}\r\n`;
    const head = `${this.#pathPrefix}${path} HTTP/1.1\r\n${this.#headerLines}${timeoutLine}${strictnessLine}`;
    if (body === undefined) return `GET ${head}\r\n`;
    return `POST ${head}content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
  }

  async #isReady(timeoutMs: number): Promise<boolean> {
    // A name often has an address on which no node listens, such as ::1 for localhost. That is no outage to probe and log.
    const hasWorkingSibling = this.#owner.endpoints.some((other) => other.#hasEverResponded && !other.health.isSuspect);
    if (hasWorkingSibling && !this.#hasEverResponded) return false;

    const times = { connectMs: timeoutMs, totalMs: timeoutMs, patienceMs: timeoutMs };
    const outcome = await this.send({ path: '/readyz', ...times, reuse: 'at once', isProbe: true });
    if ('status' in outcome) return outcome.status === 200;
    // If the node's host has vanished, each idle connection would cost another timeout after its replacement is up.
    this.#pool.closeIdle();
    return false;
  }
}
