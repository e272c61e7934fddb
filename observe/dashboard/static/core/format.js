// Numbers, times and limits as the pages show them.
/** @import { Limit } from '../../types.js' */

export const none = '–';

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const threeDigits = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const twoDigits = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const timeOfDay = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });
const dayAndMinute = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'short', hourCycle: 'h23' });

/** @param {number} n */
export const exact = (n) => whole.format(n);

/** @param {number} n */
export const short = (n) => (n < 1 ? twoDigits : threeDigits).format(n);

/** @param {number} n */
export const count = (n) => (n < 1e6 ? exact(n) : short(n));

/** @type {(n: number, noun: string) => string} */
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

/** @param {string[]} items Lists the first five, and counts the rest. */
export function someOf(items) {
  const named = items.slice(0, 5);
  if (items.length > named.length) named.push(`${items.length - named.length} more`);
  return named.join(', ');
}

/** @param {number} n */
export const bytes = (n) => (n < 1e6 ? `${exact(Math.ceil(n / 1e3))} kB` : `${(n / 1e6).toFixed(1)} MB`);

/** @param {number} perSecond */
export const rate = (perSecond) => `${short(perSecond)}/s`;

/** @param {number} share From 0 to 1. Only those two are shown as 0% and 100%. */
export function percent(share) {
  if (share > 0 && share < 0.001) return '<0.1%';
  if (share > 0.999 && share < 1 - 1e-9) return '>99.9%';
  return `${Number((share * 100).toFixed(1))}%`;
}

/** @param {number} micros */
export function latency(micros) {
  if (micros < 999.5) return `${short(micros)} µs`;
  return micros < 999_500 ? `${short(micros / 1e3)} ms` : `${short(micros / 1e6)} s`;
}

/** @param {number} millis Shown in its two largest units, such as "3 min 20 s". */
export function duration(millis) {
  const s = Math.max(0, Math.ceil(millis / 1000));
  const parts = /** @type {const} */ ([
    [Math.floor(s / 86400), 'd'],
    [Math.floor(s / 3600) % 24, 'h'],
    [Math.floor(s / 60) % 60, 'min'],
    [s % 60, 's'],
  ]);
  const first = parts.findIndex(([n]) => n > 0);
  if (first < 0) return '0 s';
  return parts.slice(first, first + 2).filter(([n]) => n > 0).map((part) => part.join(' ')).join(' ');
}

/** @type {(time: number, now: number) => string} */
export function ago(time, now) {
  const millis = now - time;
  if (millis < 3000) return 'just now';
  return `${duration(millis < 60_000 ? millis : millis - (millis % 60_000))} ago`;
}

/** @param {number} time Unix milliseconds, shown in the browser's time zone. */
export const clock = (time) => timeOfDay.format(time);

/** @param {number} time Unix milliseconds, shown in the browser's time zone. */
export const dateAndTime = (time) => dayAndMinute.format(time);

/** @param {string} setting A duration from the API. Whole days, such as "9600h", become "400 days". */
export function inDays(setting) {
  const hours = Number(/^(\d+)h$/.exec(setting)?.[1]);
  return hours % 24 === 0 ? plural(hours / 24, 'day') : setting;
}

/** @param {string} key */
export const isFingerprint = (key) => /^fp:[0-9a-f]{32}$/.test(key);

/** @type {Record<string, string>} */
const singlePeriods = { '1s': 's', '1m': 'min', '1h': 'h' };

/** @param {string} decimal An amount of money, such as "1249.50". It is never rounded. */
const grouped = (decimal) => decimal.replace(/^\d+/, (digits) => whole.format(BigInt(digits)));

/**
 * amount writes a decimal as money, with at least two decimal places and without rounding.
 * @type {(decimal: string, currency: string) => string}
 */
export function amount(decimal, currency) {
  const [units, fraction = ''] = decimal.split('.');
  return `${grouped(units)}.${fraction.replace(/0+$/, '').padEnd(2, '0')} ${currency.toUpperCase()}`;
}

/** @type {(millionths: number, currency: string) => string} */
export function money(millionths, currency) {
  const digits = String(millionths).padStart(7, '0');
  return amount(`${digits.slice(0, -6)}.${digits.slice(-6)}`, currency);
}

const allDigits = new Intl.NumberFormat('en', { maximumSignificantDigits: 21, useGrouping: false });

/**
 * price writes a configured price. One that is no plain number, such as "$0.04", stays as it is.
 * @type {(written: string, currency: string) => string}
 */
export function price(written, currency) {
  const number = Number(written);
  return Number.isNaN(number) ? written : amount(allDigits.format(number), currency);
}

const currencies = new Set(Intl.supportedValuesOf('currency'));

/** @param {Limit} limit */
export const isMoney = ({ unit = '' }) => currencies.has(unit.toUpperCase());

/** @param {Limit} [limit] Returns its currency, such as "USD", or '' if it does not count money. */
export const currencyOf = (limit) => (limit?.unit && isMoney(limit) ? limit.unit.toUpperCase() : '');

/**
 * numberText writes a limit's count or burst. An amount has at most 15 digits, so a number holds it exactly.
 * @type {(limit: Limit, n: number) => string}
 */
const numberText = (limit, n) => (isMoney(limit) ? n.toFixed(6).replace(/0{1,4}$/, '') : String(n));

/** @param {Limit} limit */
const periodOf = ({ period = '' }) => singlePeriods[period] ?? period;

/** @param {Limit} limit Its rate as the configuration and an override accept it, such as "100/min". */
export const rateOf = (limit) => `${numberText(limit, limit.count)}/${periodOf(limit)}`;

/** @param {Limit} limit */
export function limitText(limit) {
  const { algorithm, unit = 'requests', burst, soft } = limit;
  /** @param {number} n */
  const number = (n) => (isMoney(limit) ? grouped(numberText(limit, n)) : count(n));
  if (algorithm === 'concurrency') return `${number(limit.count)} at once`;
  const label = unit === 'requests' ? '' : ` ${isMoney(limit) ? unit.toUpperCase() : unit}`;
  return `${number(limit.count)}${label}/${periodOf(limit)}${burst ? `, burst ${number(burst)}` : ''}${soft ? ', soft' : ''}`;
}

const weekdays = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];

/** @param {Limit} limit Says when its periods start, or is empty for the default. */
export function startText(limit) {
  if (limit.cycle_from) return `follows the billing cycle in ${limit.cycle_from}`;
  const { anchor = 1, anchor_from: source, starts_at: time, timezone = 'UTC' } = limit;
  const fixed = anchor !== 1 && (limit.period === 'week' ? weekdays[anchor - 1] : `day ${anchor}`);
  const day = source ? `the day in ${source}` : fixed;
  return day || time ? `starts${day ? ` on ${day}` : ''}${time ? ` at ${time} ${timezone}` : ''}` : '';
}

/** @param {string} text The API's messages start in lower case and have no full stop. */
export function sentence(text) {
  // A message that starts with a field's name keeps it as written.
  const capitalized = text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase());
  return /[.?!]$/.test(text) ? capitalized : `${capitalized}.`;
}

/** @param {string} text */
export const isAddress = (text) => /^(\d+(\.\d+){3}|[0-9a-f]*:[0-9a-f]*:[0-9a-f.:]*)$/i.test(text);

/**
 * pastedKey drops the white space around an address, a network or a fingerprint. In any other key it may be meant.
 * @param {string} text
 */
export function pastedKey(text) {
  const bare = text.trim();
  return isAddress(bare.replace(/^ip=|\/\d+$/g, '')) || bare.startsWith('fp:') ? bare : text;
}
