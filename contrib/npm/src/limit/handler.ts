// A Request has no route pattern, so the limit of a fetch handler is known by its order or its code.
import { variable } from '../variable.js';
import { NOWHERE } from './lasting.js';
import type { UnnamedLimit } from './unnamed.js';

/** It is set by the first request. */
let isNext: boolean | undefined;

/** Names the counter of a fetch handler. */
export function handlerCounter(limit: UnnamedLimit): string {
  // Next.js loads routes in any order, or each in a process of its own, so their order tells nothing.
  isNext ??= variable('NEXT_RUNTIME') !== undefined;
  return limit.application && !isNext ? limit.nameByCreation(NOWHERE) : limit.nameByOrigin('handler');
}
