// Arithmetic on the series of a report.
/** @import { Report, Series, Values } from '../../types.js' */

/** @param {Values} values */
export const sum = (values) => values.reduce((/** @type {number} */ total, n) => total + (n ?? 0), 0);

/** @param {Values} values Returns null if nothing was recorded. */
export function mean(values) {
  const recorded = values.filter((n) => n !== null);
  return recorded.length > 0 ? sum(recorded) / recorded.length : null;
}

/** @param {Values} values */
export const peak = (values) => Math.max(0, ...values.map((n) => n ?? 0));

/** @param {Series} series */
export function totals(series) {
  const [admitted, denied, errors] = [sum(series.admitted), sum(series.denied), sum(series.errors)];
  return { admitted, denied, errors, shadowDenied: sum(series.shadow_denied), checks: admitted + denied + errors };
}

/** @type {(report: Report, counts: Values) => Values} */
export const perSecond = (report, counts) => counts.map((n) => (n === null ? null : (n * 1000) / report.step_ms));

/** @type {(report: Report, values: Values) => Values} The steps of the last 10 seconds. */
export const recent = (report, values) => values.slice(-Math.ceil(10_000 / report.step_ms));

/**
 * firstStep returns where charts begin. They leave out the time before the cluster started,
 * but show at least 30 steps.
 * @param {Report} report
 */
export function firstStep({ total: { admitted } }) {
  return Math.max(0, Math.min(admitted.findIndex((n) => n !== null), admitted.length - 30));
}

/**
 * resample averages values into at most n groups of equal size, and returns each group's
 * first index and mean.
 * @type {(values: Values, n: number) => {index: number, value: number | null}[]}
 */
export function resample(values, n) {
  const size = Math.ceil(values.length / n);
  const groups = [];
  for (let index = 0; index < values.length; index += size) {
    groups.push({ index, value: mean(values.slice(index, index + size)) });
  }
  return groups;
}
