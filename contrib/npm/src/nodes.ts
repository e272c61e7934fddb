import type { Batcher } from './batcher.js';
import { admitBatcher, checkBatcher, type AdmitBatcher } from './batches.js';
import { DeniedCache } from './deniedcache.js';
import { connectByEnvironment, serverVariable } from './environment.js';
import { Host } from './host.js';
import { Strictness } from './strictness.js';
import { Transport } from './transport.js';
import type { Decision } from './types.js';

/** The options of a client that say how to reach its nodes. */
interface Settings {
  addresses: string | readonly string[] | undefined;
  token: string | undefined;
  timeoutMs: number;
  tls: { ca?: string; cert?: string; key?: string; servername?: string } | undefined;
}

/** The connections to one list of nodes, and the batches that wait for them. */
export interface Link {
  /** Equal for links with the same addresses. */
  cluster: string;
  transport: Transport;
  strictness: Strictness;
  // Calls with ids have their own batches, which are safe to repeat.
  checks: Batcher<Decision>;
  checksWithIds: Batcher<Decision>;
  admissions: AdmitBatcher;
  admissionsWithIds: AdmitBatcher;
  denials: DeniedCache;
  // The reports of cached denials have their own batches too, because a node of 0.7 refuses a batch that has one.
  checkReports: Batcher<Decision>;
  admissionReports: AdmitBatcher;
}

/** The nodes of a client: those that it was given, or else those of MURMURATE_SERVER. */
export class Nodes {
  readonly #settings: Settings;
  /** By the value of the variable, or under "" if the client has its own addresses. An earlier link may still have calls in flight. */
  readonly #links = new Map<string, Link>();

  constructor(settings: Settings) {
    checkToken(settings.token);
    this.#settings = settings;
    this.link(); // reports a mistake at once
  }

  link(): Link {
    // A module often creates its client before a .env file or `startNode` sets the variable.
    const server = this.#settings.addresses === undefined ? serverVariable() : '';
    let link = this.#links.get(server);
    if (!link) {
      link = this.#connect();
      this.#links.set(server, link);
    }
    return link;
  }

  /** Reports the cached denials, and closes the connections. */
  async close(): Promise<void> {
    for (const { denials, transport } of this.#links.values()) {
      await denials.clear();
      transport.close();
    }
  }

  #connect(): Link {
    const { addresses, token } = this.#settings;
    // The environment's token is for the environment's nodes, so other addresses must never get it.
    return addresses === undefined ? connectByEnvironment(token, this.#open.bind(this)) : this.#open(addresses, token);
  }

  #open(addresses: string | readonly string[], token: string | undefined): Link {
    const { tls, timeoutMs } = this.#settings;
    const list = typeof addresses === 'string' ? addresses.split(',') : addresses;
    if (list.length === 0) throw new TypeError('addresses: expected at least one address');
    checkToken(token);

    const headers = {
      'content-type': 'application/json',
      'x-murmurate-caches-denials': '1',
      ...(token ? { authorization: `Bearer ${token.trim()}` } : {}),
    };
    const strictness = new Strictness();
    const hosts = list.map((address) => new Host(address.trim(), { headers, tls, timeoutMs, strictness }));
    const bases = hosts.map((host) => host.base);
    const transport = new Transport(hosts, timeoutMs, strictness);
    return {
      cluster: bases.sort().join(' '),
      transport,
      strictness,
      checks: checkBatcher(transport, false),
      checksWithIds: checkBatcher(transport, true),
      admissions: admitBatcher(transport, false),
      admissionsWithIds: admitBatcher(transport, true),
      denials: new DeniedCache(),
      checkReports: checkBatcher(transport, false),
      admissionReports: admitBatcher(transport, false),
    };
  }
}

function checkToken(token: string | undefined): void {
  if (token && /[^ -~]/.test(token.trim())) throw new TypeError('token: expected printable ASCII characters');
}
