import { isIP } from 'node:net';
import { performance } from 'node:perf_hooks';

import { Endpoint, type Settings } from './endpoint.js';
import { hostOf } from './http1/dial.js';
import { Lookup } from './lookup.js';
import { Timeout } from './timeout.js';

/** The time between lookups of a name that is in use. */
const REFRESH_MS = 5000;
/** The time between lookups while a name has no addresses, or one of them does not respond. */
const RETRY_MS = 500;
/** After so long without a lookup, the process has been idle or frozen, and the node may well have moved. */
const STALE_MS = 30_000;

/**
 * One entry of `addresses`, with an endpoint for each of its IP addresses.
 *
 * It keeps the addresses of the last successful lookup, so that a connection waits neither for DNS nor for the thread
 * pool. At most one lookup runs at a time, so a DNS server that hangs takes only one of the application's threads.
 */
export class Host {
  readonly base: string;
  readonly #url: URL;
  readonly #settings: Settings;
  readonly #retry = new Timeout(this.#lookUp.bind(this));
  #endpoints: Endpoint[] = [];
  /** Undefined if there is nothing to look up: for an IP address, and after `close`. */
  #name: string | undefined;
  #lookup: Lookup | undefined;
  #lookedUpAt = -Infinity;
  #lookupError = 'timed out looking up the name';
  /** Whether a lookup has ended since an address stopped responding. If so, calls no longer wait for a new address. */
  #isChecked = false;

  constructor(address: string, settings: Settings) {
    this.#url = parseAddress(address, Boolean(settings.tls));
    this.#settings = settings;
    this.base = this.#url.origin + this.#url.pathname.replace(/\/$/, '');
    const host = hostOf(this.#url);
    if (isIP(host)) this.#adopt([host]);
    else this.#name = host;
  }

  /** In the order of preference. */
  get endpoints(): readonly Endpoint[] {
    return this.#endpoints;
  }

  /** The lookup that a call should wait for when no known address has answered it. */
  get awaitedLookup(): Lookup | undefined {
    return !this.#isChecked && this.#lookup?.isPending ? this.#lookup : undefined;
  }

  /** Says why a call has found no endpoint to try. */
  get whyUnusable(): string {
    const reason = this.#endpoints.length > 0 ? 'timed out, and skipped until a probe is answered' : this.#lookupError;
    return `${this.#url.origin}: ${reason}`;
  }

  /** Starts a lookup if one is due. It returns the lookup while the addresses are stale. */
  refresh(): Lookup | undefined {
    if (this.#name === undefined) return undefined;
    const ageMs = performance.now() - this.#lookedUpAt;
    if (ageMs >= REFRESH_MS) this.#lookUp();
    return ageMs >= STALE_MS && this.#lookup?.isPending ? this.#lookup : undefined;
  }

  /** Records that an address has not responded. `isFirst` says that it had not failed before, or had recovered. */
  missed(isFirst: boolean): void {
    if (isFirst) this.#isChecked = false;
    const isDue = performance.now() - this.#lookedUpAt >= RETRY_MS;
    if (isFirst || isDue) this.#lookUp();
  }

  close(): void {
    this.#name = undefined;
    this.#retry.clear();
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  #lookUp(): void {
    if (this.#name === undefined) return;
    this.#lookup ??= new Lookup(this.#name, this.#settings.timeoutMs, this.#onResult.bind(this));
  }

  #onResult(result: string[] | Error): void {
    this.#lookup = undefined;
    this.#lookedUpAt = performance.now();
    this.#isChecked = true;
    if (result instanceof Error) this.#lookupError = result.message;
    else this.#adopt(result);
    if (this.#endpoints.length === 0) this.#retry.start(RETRY_MS);
  }

  /** Known addresses keep their order, so that a DNS server that shuffles its answers causes no new connections. */
  #adopt(addresses: string[]): void {
    const added = new Set(addresses);
    const endpoints: Endpoint[] = [];
    for (const endpoint of this.#endpoints) {
      const isStillListed = added.delete(endpoint.ip);
      if (isStillListed) endpoints.push(endpoint);
      else endpoint.retire();
    }
    for (const ip of added) endpoints.push(new Endpoint(this.#url, ip, this.#settings, this));
    this.#endpoints = endpoints;
  }
}

function parseAddress(address: string, hasTLS: boolean): URL {
  const scheme = hasTLS ? 'https' : 'http';
  const text = address.includes('://') ? address : `${scheme}://${address}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !['http:', 'https:'].includes(url.protocol) || url.username || url.password || url.search || url.hash) {
    // The address is left out of the message because it may hold a password.
    throw new TypeError('addresses: expected HOST:PORT, or an http or https URL without credentials or a query');
  }
  if (hasTLS && url.protocol === 'http:') {
    throw new TypeError('addresses: an http URL is not encrypted although tls is set; write https, or leave out tls');
  }
  return url;
}
