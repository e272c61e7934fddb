import { parseAddress } from './address.js';
import { isKeylessPreflight, type Call } from './call.js';
import type { Incoming } from './description.js';
import { assumesProxy, callerOf, entriesOf, seemsProxied } from './proxies.js';
import { isDenial, type Verdict } from './verdict.js';

/** Some callers are anonymous, so a few requests without a key prove nothing. */
const KEYLESS_REQUESTS = 20;
/** A missing key, and what `String` makes of one. */
const MISSING_KEYS = ['', 'undefined', 'null'];

/** How a framework is told about proxies. */
export interface Proxies<Request> {
  /** What to do, such as "set trustProxy to the addresses of your proxies". */
  advice: string;
  /** How to trust no proxy, if the framework has a setting for that. */
  noProxyAdvice?: string;
  /** What to do if requests have no address, such as "give fastifyHook key or ip". Undefined if that has been logged. */
  addressAdvice: string | undefined;
  /** Whether the application believes the forwarding header of any caller. */
  trustsAll?: (request: Request) => boolean;
}

/** Shared, because an application may create its middleware for each request. */
const logged = new Set<string>();

/** Logs, once each, the mistakes that make one limit count the wrong callers together or apart. */
export class Warnings<Request> {
  readonly #subject: string;
  readonly #proxies: Proxies<Request>;
  readonly #hasIpOption: boolean;
  #hasCheckedTrust = false;
  #hasSeenProxy = false;
  /** Whether each request from this host has had X-Forwarded-For. */
  readonly #forwardedFromHost = new Set<boolean>();
  #hasSeenNoAddress = false;
  #hasSeenAddressKey = false;
  /** How many more requests may lack a key. It is 0 once a request has had one. */
  #keylessLeft = KEYLESS_REQUESTS;

  constructor({ name, ip }: { name?: string | undefined; ip?: unknown }, proxies: Proxies<Request>) {
    const label = name?.split('\n', 1)[0]?.trim();
    this.#subject = label === undefined ? 'the middleware' : `the limit ${JSON.stringify(label)}`;
    this.#proxies = proxies;
    this.#hasIpOption = ip !== undefined;
  }

  /** Looks at a decided request. */
  observe(request: Request, call: Call, incoming: Incoming, verdict: Verdict): void {
    if (verdict.untrusted_proxy) this.#warnOfProxy();
    const { key, ip, rates } = call;
    const address = ip ?? incoming.peer ?? '';
    const keyHasAddress = typeof key === 'string' && address !== '' && key.includes(address);
    if (keyHasAddress) this.#checkAddressKey(key, address);

    const expectsKey = rates !== undefined && key !== undefined && !isKeylessPreflight(call, incoming);
    if (expectsKey) this.#checkMissingKey(key, verdict);

    const countsAddress = !key || keyHasAddress;
    if (countsAddress && !ip) this.#checkTrust(request);
    if (!key && !ip && !verdict.untrusted_proxy) this.#checkLocalProxy(incoming);
  }

  /** Looks for a decided request that was counted by an address that it lacks. `answer` is undefined if it was counted locally. */
  checkAddress({ rates, key, ip }: Call, incoming: Incoming, answer: Verdict | undefined, arrival: { hasLeft(): boolean }): void {
    if (this.#hasSeenNoAddress) return;
    // Only a node knows what its policies count by, and whether it trusts the proxy on a Unix socket.
    const nodeKnowsBetter = rates === undefined || (incoming.peer === 'unix' && answer !== undefined);
    const isUnidentified = answer?.no_address ?? (!nodeKnowsBetter && !key && !ip && parseAddress(callerOf(incoming)) === undefined);
    // A socket also loses its address when the caller resets it.
    if (!isUnidentified || arrival.hasLeft()) return;

    this.#hasSeenNoAddress = true;
    const { addressAdvice } = this.#proxies;
    if (addressAdvice === undefined) return;
    const fix = this.#hasIpOption
      ? 'the option ip has returned nothing, so have your proxy send the header that it reads'
      : `${addressAdvice}, such as a function that reads a header in which your proxy sends the caller's address`;
    this.#warn(`a request has no address and no key to count it by, so all such callers share one limit; ${fix}`);
  }

  /** Looks for a proxy as a node would, in a request that was counted locally. */
  checkProxy(call: Call, incoming: Incoming): void {
    if (this.#hasSeenProxy || call.key || call.ip) return;
    if (seemsProxied(incoming)) this.#warnOfProxy();
  }

  /** A proxy that does not write the header, such as nginx with a bare proxy_pass, passes on that of a visitor. */
  #checkLocalProxy(incoming: Incoming): void {
    const seen = this.#forwardedFromHost;
    const isForwarded = entriesOf(incoming, 'x-forwarded-for').length > 0;
    if (seen.has(isForwarded) || !assumesProxy(incoming)) return;
    seen.add(isForwarded);
    if (seen.size < 2) return;
    const { noProxyAdvice = "return the socket's address from the option ip" } = this.#proxies;
    // On a Unix socket, only the header can tell callers apart.
    const alternative = incoming.peer === 'unix' ? '' : `, or trust no proxy: ${noProxyAdvice}`;
    this.#warn(
      'requests from this host come both with and without X-Forwarded-For; if your proxy does not write it, ' +
        `callers can choose their address. Have the proxy write it${alternative}`,
    );
  }

  #warnOfProxy(): void {
    if (this.#hasSeenProxy) return;
    this.#hasSeenProxy = true;
    this.#warn(`requests seem to come through a proxy, so all its callers share one address; ${this.#proxies.advice}`);
  }

  #checkTrust(request: Request): void {
    if (this.#hasCheckedTrust) return;
    this.#hasCheckedTrust = true;
    if (!this.#proxies.trustsAll?.(request)) return;
    this.#warn(`every proxy is trusted, so a caller can forge X-Forwarded-For and pass without a limit; ${this.#proxies.advice}`);
  }

  #checkAddressKey(key: string, address: string): void {
    if (this.#hasSeenAddressKey) return;
    // A longer key with an IPv4 address may come from a function that does group IPv6 ones.
    if (key !== address && !parseAddress(address)?.includes(':')) return;
    this.#hasSeenAddressKey = true;
    this.#warn(
      "key returns the caller's address, as req.ip does, so an IPv6 caller can pass without a limit by changing it; " +
        'return nothing instead, or use the option ip, to count each /64 as one caller',
    );
  }

  #checkMissingKey(key: string, verdict: Verdict): void {
    if (!MISSING_KEYS.includes(key)) this.#keylessLeft = 0;
    if (this.#keylessLeft === 0) return;
    this.#keylessLeft = isDenial(verdict) ? 0 : this.#keylessLeft - 1;
    if (this.#keylessLeft > 0) return;
    this.#warn('key has returned no value so far; unless all these callers were anonymous, put the limit after authentication');
  }

  #warn(message: string): void {
    const line = `murmurate: ${this.#subject}: ${message}`;
    if (logged.has(line)) return;
    logged.add(line);
    console.error(line);
  }
}
