// A Request has no route pattern. Only Next.js tells, through a storage of its own, which route is running.
import { isObject } from '../transport.js';
import { variable } from '../variable.js';
import { NOWHERE, routeAddress } from './lasting.js';
import type { UnnamedLimit } from './unnamed.js';

/** `page` is the file, such as "/(shop)/users/[id]/route", and `route` its pattern, such as "/users/[id]". */
interface WorkStorage {
  getStore(): { page?: string; route?: string } | undefined;
}

const STORAGE_SYMBOL = /^@next\/work-async-storage\b/;

/** It is set by the first request. */
let host: { isNext: boolean; storage: WorkStorage | undefined } | undefined;

/** Names the counter of a fetch handler. */
export function handlerCounter(limit: UnnamedLimit): string {
  if (!limit.application) return limit.nameByOrigin('handler');
  host ??= findHost();
  if (!host.isNext) return limit.nameByCreation(NOWHERE);

  // Next.js loads routes in any order, or each in a process of its own, so the order of creation holds only within a route's files.
  const { page, route } = host.storage?.getStore() ?? {};
  if (route === undefined || !page?.endsWith('/route')) return limit.nameByOrigin('handler');
  // One handler may be exported for several methods, and a caller must not get a counter for each.
  return limit.nameByCreation(routeAddress('', route), ({ files }) => files === limit.origin.files);
}

function findHost(): NonNullable<typeof host> {
  const storage = findStorage();
  return { isNext: storage !== undefined || variable('NEXT_RUNTIME') !== undefined, storage };
}

/** Recent releases keep the storage in a global, and all attach it to their replacement of `fetch`. */
function findStorage(): WorkStorage | undefined {
  const symbol = Object.getOwnPropertySymbols(globalThis).find(({ description = '' }) => STORAGE_SYMBOL.test(description));
  const { fetch } = globalThis as { fetch?: { __nextGetStaticStore?: () => unknown } };
  const storage: unknown = symbol ? Reflect.get(globalThis, symbol) : fetch?.__nextGetStaticStore?.();
  const isStorage = isObject(storage) && typeof storage.getStore === 'function';
  return isStorage ? (storage as unknown as WorkStorage) : undefined;
}
