import { inspect } from 'node:util';

/** The bounds of a sliding log. */
const MAX_COUNT = 10_000;
const MAX_DAYS = 366;

const DAY_MS = 86_400_000;

interface Unit {
  spelling: RegExp;
  ms: number;
}

/** The units of a period such as "15min". A capital M is missing, because it could be a month. */
const FIXED_UNITS: Unit[] = [
  { spelling: /^(ms|msecs?|milliseconds?)$/i, ms: 1 },
  { spelling: /^(s|secs?|seconds?)$/i, ms: 1000 },
  { spelling: /^m$/, ms: 60_000 },
  { spelling: /^(mins?|minutes?)$/i, ms: 60_000 },
  { spelling: /^(h|hrs?|hours?|hourly)$/i, ms: 3_600_000 },
  { spelling: /^(d|days?|daily)$/i, ms: DAY_MS },
  { spelling: /^(w|wks?|weeks?|weekly)$/i, ms: 7 * DAY_MS },
];

/** These have no fixed length, so a node accepts no multiples of them. */
const CALENDAR_PERIODS: Unit[] = [
  { spelling: /^(1 ?)?(mo|months?|monthly)$/i, ms: 30 * DAY_MS },
  { spelling: /^(1 ?)?(quarters?|quarterly)$/i, ms: 90 * DAY_MS },
  { spelling: /^(1 ?)?(y|yrs?|years?|yearly)$/i, ms: 365 * DAY_MS },
];

const RATE = /^ ?(?<digits>0|[1-9]\d*)(?<thousands>k)?(?: ?(?:r|reqs?|requests?))?(?: ?\/| per | every )(?<period>[\w. ]+)$/i;
const TERM = /(\d+(?:\.\d+)?) ?([a-z]+) ?/gi;

/**
 * Checks the option `limit` and returns its period in milliseconds.
 * It accepts the usual spellings of the nodes' syntax, and nothing that a node refuses.
 */
export function parseRate(rate: unknown): { periodMs: number } {
  const invalid = (advice: string): TypeError => new TypeError(`limit: ${inspect(rate)} ${advice}`);
  const text = typeof rate === 'string' || typeof rate === 'number' ? String(rate) : '';
  if (/^[1-9]\d*$/.test(text)) throw invalid(`needs a period: write '${text}/min' or '${text}/15min'`);

  const parts = RATE.exec(text.replace(/[ \t\r\n]+/g, ' '))?.groups;
  if (!parts?.period) throw invalid("is not a rate: write a whole count and a period, such as '5/min' or '100/15min'");

  const count = Number(parts.digits) * (parts.thousands ? 1000 : 1);
  if (count === 0) throw invalid('needs a count of at least 1');
  if (count > MAX_COUNT) throw invalid(`has a count above ${MAX_COUNT}: use a shorter period, or a policy`);

  const period = parts.period.trim();
  if (/^m$/i.test(period)) throw invalid('could mean a minute or a month: write min or month');
  const periodMs = parsePeriod(period);
  if (periodMs === undefined) {
    throw invalid('has an unknown period: write s, min, h, day, week or month, or a duration such as 15min or 90d');
  }
  if (periodMs < 1 || periodMs > MAX_DAYS * DAY_MS) throw invalid(`needs a period from 1 ms to ${MAX_DAYS} days`);
  return { periodMs };
}

function parsePeriod(period: string): number | undefined {
  const namedMs = lengthOf(period, CALENDAR_PERIODS) ?? lengthOf(period, FIXED_UNITS);
  // A node wants a number before "ms".
  if (namedMs !== undefined && namedMs >= 1000) return namedMs;

  const hasOnlyTerms = period.replace(TERM, '') === '';
  if (!hasOnlyTerms) return undefined;
  let totalMs = 0;
  for (const [, number, unit = ''] of period.matchAll(TERM)) {
    const unitMs = lengthOf(unit, FIXED_UNITS);
    if (unitMs === undefined) return undefined;
    totalMs += Number(number) * unitMs;
  }
  return totalMs;
}

function lengthOf(text: string, units: Unit[]): number | undefined {
  return units.find(({ spelling }) => spelling.test(text))?.ms;
}
