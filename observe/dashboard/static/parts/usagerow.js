// The parts of a usage row that the list and a key's history both show.
/** @import { UsageRow } from '../../types.js' */
/** @import { Calendar } from '../core/calendar.js' */
import { html } from '../core/dom.js';
import { amount, exact } from '../core/format.js';
import { Badge } from './widgets.js';

/**
 * quantity writes one of a row's numbers. What is billed is not rounded.
 * @type {(row: UsageRow, field: 'used' | 'limit' | 'excess') => string}
 */
export const quantity = (row, field) => (row.money ? amount(row.money[field], row.money.currency) : exact(row[field]));

/** @param {UsageRow} row Returns its limit with the unit, such as "100 requests". */
export const allowance = (row) => (row.money ? quantity(row, 'limit') : `${quantity(row, 'limit')} ${row.unit}`);

/** @param {UsageRow} row Returns its period in Unix milliseconds, or nothing for a lifetime quota. */
export const boundsOf = ({ period_start: start, period_end: end }) =>
  start && end ? { start: Date.parse(start), end: Date.parse(end) } : undefined;

/** @param {{row: UsageRow, calendar: Calendar}} props */
export function Period({ row, calendar }) {
  const bounds = boundsOf(row);
  if (!bounds) return 'Lifetime';
  const { start, end } = bounds;
  return html`<span title="From ${row.period_start} until ${row.period_end}">${calendar.range(start, end)}</span>`;
}

/** @param {{row: UsageRow}} props */
export const Finality = ({ row }) => (row.final ? html`<${Badge} tone="ok">Final<//>` : html`<${Badge}>Not final<//>`);

/** @param {{row: UsageRow}} props */
export const Tier = ({ row }) => row.tier && html`<small class="tier">Tier ${row.tier}</small>`;
