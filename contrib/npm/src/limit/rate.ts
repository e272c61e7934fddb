// Reads rates exactly as a node does. The cases in policy/routelimit/testdata/rates.json keep the two alike.
import { inspect } from 'node:util';

export interface Rate {
  /** 0 denies every request. */
  readonly count: number;
  /** At least 1, and not always a whole number. */
  readonly periodMs: number;
}

/** The bounds that a node sets. */
const MAX_RATES = 8;
const MAX_COUNT = 10n ** 15n;
const MAX_DAYS = 366n;

/** Lengths are in nanoseconds, so that 1.1h is exactly 66min. */
const MILLISECOND = 1_000_000n;
const SECOND = 1000n * MILLISECOND;
const HOUR = 3600n * SECOND;
const DAY = 24n * HOUR;
const MONTH = 30n * DAY;

const UNIT_SPELLINGS: [bigint, string][] = [
  [1n, 'ns'],
  [1000n, 'us µs'],
  [MILLISECOND, 'ms msec msecs millisecond milliseconds'],
  [SECOND, 's sec secs second seconds'],
  [60n * SECOND, 'm min mins minute minutes'],
  [HOUR, 'h hr hrs hour hours hourly'],
  [DAY, 'd day days daily'],
  [7n * DAY, 'w wk wks week weeks weekly'],
  [MONTH, 'mo month months monthly'],
  [90n * DAY, 'quarter quarters quarterly'],
  [365n * DAY, 'y yr yrs year years yearly'],
];
const UNITS = new Map(UNIT_SPELLINGS.flatMap(([length, names]) => names.split(' ').map((name) => [name, length] as const)));
const SUFFIX_EXPONENTS: Record<string, number> = { k: 3, K: 3, M: 6, g: 9, G: 9 };

/** A comma between two digits belongs to a number, as in 1,000,000/day: a rate never ends in a digit. */
const BETWEEN_RATES = /;|(?<!\d),|,(?!\d)/;
const SEPARATOR = / ?\/ ?| per | every | ?rp(?=[sm]$)/i;
const NOUN = / ?(r|reqs?|requests?)$/i;
const COUNT = /^(?<whole>0|[1-9]\d*(?:_\d+)*)(?:\.(?<fraction>\d+))?(?:e(?<exponent>[+-]?\d{1,3})| ?(?<suffix>[kmg]))?$/i;
/** 1,500 and 1.500 are each one and a half in some countries. */
const AMBIGUOUS_COUNT = /^[1-9]\d{0,2}[.,]\d{3}$/;
/** The ways to separate thousands, each with the whole part as its group. The last is India's. */
const GROUPED_COUNTS = [
  /^([1-9]\d{0,2}(?:,\d{3})+)(?:\.0+)?$/,
  /^([1-9]\d{0,2}(?:\.\d{3})+)(?:,0+)?$/,
  /^([1-9]\d{0,2}(?:['’ ]\d{3})+)(?:[.,]0+)?$/,
  /^([1-9]\d?(?:,\d{2})+,\d{3})(?:\.0+)?$/,
];
const ONE_UNIT = /^(?:1 ?)?(\p{L}+)$/u;
const TERM = /(\d+)(?:\.(\d+))? ?(\p{L}+) ?/guy;

const NOT_A_RATE = "is not a rate: write a whole count and a period, such as '5/min' or '10/min;100/day'";
const UNKNOWN_PERIOD = 'has an unknown period: write s, min, h, day, week or month, or a duration such as 15min or 90d';

/** Parses rates that are separated by semicolons or commas, and returns them with the shortest period first. */
export function parseRates(limit: unknown): [Rate, ...Rate[]] {
  const isBareCount = (typeof limit === 'string' || typeof limit === 'number') && /^[1-9]\d*$/.test(String(limit));
  if (isBareCount) throw invalid(limit, `needs a period: write '${limit}/min' or '${limit}/15min'`);
  if (typeof limit !== 'string') throw invalid(limit, NOT_A_RATE);

  const texts = limit.split(BETWEEN_RATES);
  if (texts.length > MAX_RATES) throw invalid(limit, `has more than ${MAX_RATES} rates`);
  if (texts.length > 1 && texts.some((text) => text.trim() === '')) throw invalid(limit, 'needs a rate on both sides of each semicolon or comma');

  const rates = new Map<bigint, Rate>();
  for (const text of texts) {
    const [countText, periodText] = split(text);
    const count = parseCount(text, countText);
    const period = parsePeriod(text, periodText);
    if (rates.has(period)) throw invalid(limit, 'has two rates with the same period: keep one of them');
    rates.set(period, { count, periodMs: Number(period) / Number(MILLISECOND) });
  }
  return [...rates.values()].sort((a, b) => a.periodMs - b.periodMs) as [Rate, ...Rate[]];
}

function invalid(rate: unknown, advice: string): TypeError {
  return new TypeError(`limit: ${inspect(rate)} ${advice}`);
}

function split(rate: string): [count: string, period: string] {
  const words = rate.split(/\p{White_Space}/u).filter(Boolean);
  // The M of RPM cannot be a month.
  const text = words.join(' ').replace(/rpm$/i, 'rpm');
  const [count, period, ...rest] = text.split(SEPARATOR);
  if (!count || !period || rest.length > 0) throw invalid(rate, NOT_A_RATE);
  return [count.replace(NOUN, ''), period];
}

function parseCount(rate: string, text: string): number {
  if (AMBIGUOUS_COUNT.test(text)) throw invalid(rate, 'has an ambiguous count: write a whole number without a separator');
  const parts = COUNT.exec(ungroup(text))?.groups;
  if (!parts) throw invalid(rate, NOT_A_RATE);
  const { whole = '', fraction = '', exponent = '0', suffix = '' } = parts;
  if (suffix === 'm') throw invalid(rate, 'has an ambiguous count: write M for millions');

  const digits = BigInt(whole.replaceAll('_', '') + fraction);
  const shift = (SUFFIX_EXPONENTS[suffix] ?? Number(exponent)) - fraction.length;
  const scale = 10n ** BigInt(Math.abs(shift));
  if (shift < 0 && digits % scale !== 0n) throw invalid(rate, "needs a whole count: write '1/2s' instead of '0.5/s'");
  const count = shift < 0 ? digits / scale : digits * scale;
  if (count > MAX_COUNT) throw invalid(rate, `needs a count of at most ${MAX_COUNT}`);
  return Number(count);
}

function ungroup(count: string): string {
  for (const form of GROUPED_COUNTS) {
    const whole = form.exec(count)?.[1];
    if (whole) return whole.replace(/\D/g, '');
  }
  return count;
}

function parsePeriod(rate: string, text: string): bigint {
  const name = ONE_UNIT.exec(text)?.[1];
  const named = name ? unitLength(rate, name) : 0n;
  // A shorter unit needs a number.
  if (named >= SECOND) return named;

  const hasOnlyTerms = text.replace(TERM, '') === '';
  if (!hasOnlyTerms) throw invalid(rate, UNKNOWN_PERIOD);
  let period = 0n;
  for (const [, whole = '', fraction = '', unitName = ''] of text.matchAll(TERM)) {
    const unit = unitLength(rate, unitName);
    if (unit >= MONTH) throw invalid(rate, 'has a period of no fixed length: write a number of days, such as 90d');
    period += BigInt(whole) * unit + fractionOf(unit, fraction);
  }
  if (period < MILLISECOND || period > MAX_DAYS * DAY) throw invalid(rate, `needs a period from 1 ms to ${MAX_DAYS} days`);
  return period;
}

function unitLength(rate: string, name: string): bigint {
  if (name === 'M') throw invalid(rate, 'could mean a minute or a month: write min or month');
  // A Turkish locale capitalizes "min" with İ.
  const length = UNITS.get(name.replaceAll('İ', 'i').toLowerCase());
  if (length === undefined) throw invalid(rate, UNKNOWN_PERIOD);
  return length;
}

/** Returns the length of the digits after a point. It rounds like Go's time.ParseDuration, whose largest unit is the hour. */
function fractionOf(unit: bigint, digits: string): bigint {
  const base = unit < HOUR ? unit : HOUR;
  const significant = digits.slice(0, 18);
  const lastPlace = Number(base) / 10 ** significant.length;
  return BigInt(Math.trunc(Number(significant) * lastPlace)) * (unit / base);
}
