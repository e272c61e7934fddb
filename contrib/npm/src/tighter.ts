// Merges a verdict's rate limit headers with those of a response, such as a proxied one. See httpapi/response/tighter.go.

/** Returns the value of a header whose name is in lower case, or undefined. Several lines are joined by commas. */
export type ReadHeader = (name: string) => string | undefined;
/** A name in lower case, and its new value. Undefined removes the header. */
type Change = [name: string, value: string | undefined];

export const LIMIT_HEADER = /^(ratelimit(-policy)?|(x-)?ratelimit-(limit|remaining|reset))$/i;
const ITEM = /(?:"(?:\\.|[^"\\])*"|[^,])+/g;
const NAME = /^(?:"((?:\\.|[^"\\])*)"|([^;]*))/;

/** Returns the headers to set, in the dialects that `own` has. */
export function tighterHeaders(own: ReadHeader, shown: ReadHeader, isDenied: boolean): Change[] {
  const figures = ['ratelimit-', 'x-ratelimit-'].flatMap((prefix) => tighterFigures(prefix, own, shown, isDenied));
  return [...joinedLists(own, shown), ...figures];
}

/** Limit, Remaining and Reset are those of the limit that has less left, or of one that has denied the request. */
function tighterFigures(prefix: string, own: ReadHeader, shown: ReadHeader, isDenied: boolean): Change[] {
  if (own(`${prefix}remaining`) === undefined) return [];
  // A handler that appends its value puts it after the middleware's.
  const last = (name: string): string | undefined => shown(name)?.split(',').at(-1)?.trim() || undefined;
  const shownMinusOwn = (figure: string): number => Number(last(prefix + figure)) - Number(own(prefix + figure));
  const left = shownMinusOwn('remaining');
  const isTighter = isDenied || left < 0 || (left === 0 && shownMinusOwn('reset') > 0);
  const names = ['limit', 'remaining', 'reset'].map((figure) => prefix + figure);
  return names.map((name) => [name, (isTighter ? last(name) : undefined) ?? own(name)]);
}

/** The lists get the limits of both. Of two with one name, only the one that has less left stays. */
function joinedLists(own: ReadHeader, shown: ReadHeader): Change[] {
  let ownStates = itemsOf(own('ratelimit'));
  let ownPolicies = itemsOf(own('ratelimit-policy'));
  if (ownStates.length === 0 && ownPolicies.length === 0) return [];
  let states = itemsOf(shown('ratelimit'));
  let policies = itemsOf(shown('ratelimit-policy'));

  // Revision 07 has a dictionary, as in "limit=100, remaining=99, reset=5", which cannot join a list.
  const member = states.find((item) => item.startsWith('remaining='));
  if (member !== undefined) {
    const left = Number(member.slice('remaining='.length));
    if (!ownStates.every((item) => left < remainingOf(item))) return lists(ownStates, ownPolicies);
    return lists(without(states, ownStates), without(policies, ownPolicies));
  }

  for (const item of ownStates) {
    const isNamesake = (other: string): boolean => nameOf(other) === nameOf(item);
    if (states.some((other) => isNamesake(other) && remainingOf(other) < remainingOf(item))) {
      ownStates = ownStates.filter((other) => other !== item);
      states = without(states, [item]);
      const rivals = without(policies, ownPolicies).filter(isNamesake);
      if (rivals.length === 0) continue;
      policies = policies.filter((other) => !isNamesake(other) || rivals.includes(other));
      ownPolicies = ownPolicies.filter((other) => !isNamesake(other));
    }
  }
  return lists(replaceNamesakes(states, ownStates), replaceNamesakes(policies, ownPolicies));
}

/** Adds items to a list, which loses its other items of the same names. */
function replaceNamesakes(list: string[], items: string[]): string[] {
  const names = items.map(nameOf);
  const kept = list.filter((item) => items.includes(item) || !names.includes(nameOf(item)));
  return [...new Set([...kept, ...items])];
}

function lists(states: string[], policies: string[]): Change[] {
  return [
    ['ratelimit', states.join(', ') || undefined],
    ['ratelimit-policy', policies.join(', ') || undefined],
  ];
}

function without(list: string[], items: string[]): string[] {
  return list.filter((item) => !items.includes(item));
}

function itemsOf(list = ''): string[] {
  return (list.match(ITEM) ?? []).map((item) => item.trim()).filter((item) => item !== '');
}

/** Revision 12 of the draft compares names without case. */
function nameOf(item: string): string {
  const [, quoted, token] = NAME.exec(item) ?? [];
  return (quoted ?? token ?? '').toLowerCase();
}

/** Returns the parameter r or a, or NaN. */
function remainingOf(item: string): number {
  return Number(/;\s*[ra]=(\d+)/.exec(item.replace(NAME, ''))?.[1]);
}
