import { inspect } from 'node:util';

/** The bounds that a node sets. */
const MAX_RATES = 8;
const MAX_COUNT = 1e15;
const MAX_DAYS = 366;

const DAY_MS = 86_400_000;

/** The suffixes of a count. A small m is missing, because it could mean thousandths. */
const MULTIPLIERS: Record<string, number> = { '': 1, k: 1e3, K: 1e3, M: 1e6, g: 1e9, G: 1e9 };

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

const RATE = /^ ?(?<digits>0|[1-9]\d*)(?<suffix>[kmg])?(?: ?(?:r|reqs?|requests?))?(?: ?\/| per | every )(?<period>[\w. ]+)$/i;
const TERM = /(\d+(?:\.\d+)?) ?([a-z]+) ?/gi;

/**
 * Checks the option `limit`, which has rates separated by semicolons, and returns its shortest period in milliseconds.
 * It accepts the usual spellings of the nodes' syntax, and nothing that a node refuses.
 */
export function parseRate(limit: unknown): { periodMs: number } {
  const rates = typeof limit === 'string' ? limit.split(';') : [limit];
  if (rates.length > MAX_RATES) throw rateError(limit, `has more than ${MAX_RATES} rates`);
  if (rates.length > 1 && rates.includes('')) throw rateError(limit, 'needs a rate on both sides of each semicolon');

  const periods = rates.map(periodOf);
  // In floating point, 1.1h is not exactly 66min.
  const distinct = new Set(periods.map((ms) => ms.toFixed(3)));
  if (distinct.size < periods.length) throw rateError(limit, 'has two rates with the same period: keep one of them');
  return { periodMs: Math.min(...periods) };
}

function rateError(rate: unknown, advice: string): TypeError {
  return new TypeError(`limit: ${inspect(rate)} ${advice}`);
}

/** Checks one rate, and returns its period in milliseconds. */
function periodOf(rate: unknown): number {
  const invalid = (advice: string): TypeError => rateError(rate, advice);
  const text = typeof rate === 'string' || typeof rate === 'number' ? String(rate) : '';
  if (/^[1-9]\d*$/.test(text)) throw invalid(`needs a period: write '${text}/min' or '${text}/15min'`);

  const parts = RATE.exec(text.replace(/[ \t\r\n]+/g, ' '))?.groups;
  if (!parts?.period) throw invalid("is not a rate: write a whole count and a period, such as '5/min' or '10/min;100/day'");

  const multiplier = MULTIPLIERS[parts.suffix ?? ''];
  if (multiplier === undefined) throw invalid('has an ambiguous count: write M for millions');
  const count = Number(parts.digits) * multiplier;
  if (count === 0) throw invalid('needs a count of at least 1');
  if (count > MAX_COUNT) throw invalid(`needs a count of at most ${MAX_COUNT}`);

  const period = parts.period.trim();
  if (period === 'M') throw invalid('could mean a minute or a month: write min or month');
  const periodMs = parsePeriod(period);
  if (periodMs === undefined) {
    throw invalid('has an unknown period: write s, min, h, day, week or month, or a duration such as 15min or 90d');
  }
  if (periodMs < 1 || periodMs > MAX_DAYS * DAY_MS) throw invalid(`needs a period from 1 ms to ${MAX_DAYS} days`);
  return periodMs;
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
