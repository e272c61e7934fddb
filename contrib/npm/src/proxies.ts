// Finds a caller behind a proxy on the same host, as a node without http.trusted_proxies does. See httpapi/request.
import { isInternal, isLoopback, parseAddress } from './address.js';
import type { Incoming } from './description.js';

const FORWARDING_HEADERS = ['x-forwarded-for', 'forwarded', 'x-real-ip'];

/** The parts of a request that tell who has sent it. */
export type Sender = Pick<Incoming, 'peer' | 'headers' | 'hasProxySetting' | 'isLoopbackUntrusted'>;

/** Whether X-Forwarded-For is believed only because the request comes from this host. */
export function assumesProxy({ peer, hasProxySetting, isLoopbackUntrusted }: Sender): boolean {
  if (isLoopbackUntrusted) return false;
  return peer === 'unix' || (isLoopback(peer) && !hasProxySetting?.());
}

/** Returns the address by which a request is counted without a node. */
export function callerOf(incoming: Sender): string | undefined {
  let caller = incoming.peer;
  if (!assumesProxy(incoming)) return caller;
  for (const entry of entriesOf(incoming, 'x-forwarded-for').reverse()) {
    const address = parseAddress(entry);
    if (address === undefined) break;
    caller = address;
    if (!isLoopback(address)) break;
  }
  return caller;
}

/** Whether a request without a node is counted by an internal address that has named another caller. */
export function seemsProxied(incoming: Incoming): boolean {
  const caller = parseAddress(callerOf(incoming));
  if (caller === undefined || !isInternal(caller)) return false;

  const lists = FORWARDING_HEADERS.map((name) => entriesOf(incoming, name).map(addressIn));
  // The caller is listed if it was taken from a header. Then only what comes before it has been ignored.
  const listing = lists.find((list) => list.includes(caller));
  if (!listing) return lists.some((list) => list.length > 0);
  return listing.slice(0, listing.lastIndexOf(caller)).findLast((address) => address !== caller) !== undefined;
}

/** Returns the entries in all the lines of a header. */
export function entriesOf({ headers }: Sender, header: string): string[] {
  const entries: string[] = [];
  for (const [name, value] of headers) {
    if (name !== header) continue;
    for (const entry of value.split(',')) {
      const trimmed = entry.trim();
      if (trimmed !== '') entries.push(trimmed);
    }
  }
  return entries;
}

/** Also reads an element of Forwarded, such as `for="[2001:db8::1]";proto=https`. */
function addressIn(entry: string): string | undefined {
  return parseAddress(/(?:^|;)\s*for="?([^";]*)/i.exec(entry)?.[1] ?? entry);
}
