// The keys that have used the most, in the Usage view.
/** @import { Policy, UsagePage, UsageQuery, UsageRow } from '../../types.js' */
/** @import { Calendar } from '../core/calendar.js' */
import { selected, selectUsage } from '../core/data.js';
import { html } from '../core/dom.js';
import { clock, none, percent } from '../core/format.js';
import { loadPage } from '../core/usage.js';
import { Fetched } from '../parts/fetched.js';
import { allowance, Finality, Period, quantity, Tier } from '../parts/usagerow.js';
import { Card, Choice, Empty, Key, Meter, Paged } from '../parts/widgets.js';
import { showHistory } from './keyhistory.js';

const orders = { used: 'Largest users', percent: 'Near their limit' };
const mostRows = 50;
const nearShare = 0.8;

/** @param {{policy: string, row: UsageRow, calendar: Calendar}} props */
function Row({ policy, row, calendar }) {
  const label = row.key || row.fingerprint;
  function choose() {
    showHistory({ policy, key: row.fingerprint, label });
    const card = document.getElementById('history');
    card?.querySelector('form')?.reset(); // or a key typed earlier would stand above this key's periods
    card?.focus();
  }
  const share = row.limit > 0 ? row.used / row.limit : 1;
  const kindWithinLimit = share >= nearShare ? 'warning' : 'admitted';
  return html`
    <tr>
      <th scope="row" class="lead"><button class="link" onClick=${choose}><${Key} text=${label} /></button><${Tier} row=${row} /></th>
      <td class="number" data-label="Used"><b>${quantity(row, 'used')}</b><small>of ${allowance(row)}</small></td>
      <td class="number" data-label="Of the limit">
        ${row.limit > 0 ? percent(share) : none}
        <${Meter} share=${share} kind=${row.excess > 0 ? 'denied' : kindWithinLimit} />
        ${row.excess > 0 && html`<small>${quantity(row, 'excess')} over</small>`}
      </td>
      <td class="when"><${Finality} row=${row} /><small><${Period} row=${row} calendar=${calendar} /></small></td>
    </tr>`;
}

/** @param {{policy: Policy, rows: UsageRow[], calendar: Calendar, readAt: number}} props */
function Rows({ policy, rows, calendar, readAt }) {
  if (rows.length === 0) {
    return html`<${Empty} heading="No usage in this period">As of ${clock(readAt)}, no key has used this limit in the period.<//>`;
  }
  /** @param {UsageRow[]} shown */
  const table = (shown) => html`
    <table class="rows usage">
      <thead><tr><th class="lead">Key</th><th class="number">Used</th><th class="number">Of the limit</th><th class="when">Period</th></tr></thead>
      <tbody>${shown.map((row) => html`<${Row} policy=${policy.name} row=${row} calendar=${calendar} />`)}</tbody>
    </table>`;
  const notes = [
    `Read at ${clock(readAt)}.`,
    `Periods are in ${calendar.zone}.`,
    rows.length === mostRows && `These are the highest ${mostRows} rows; the CSV file has all.`,
    rows.some((row) => !row.final) && 'A row is final once its period has ended and nothing can change it.',
    !policy.store_keys && 'Keys appear as fingerprints unless the policy sets store_keys.',
  ];
  return html`
    <${Paged} items=${rows} size=${10} show=${table} />
    <p class="note foot">${notes.filter(Boolean).join(' ')}</p>`;
}

/** @param {{policy: Policy, query: UsageQuery, calendar: Calendar, refreshes: number}} props */
export function UsageList({ policy, query, calendar, refreshes }) {
  const { sort } = selected.usage;
  const sorted = { ...query, sort, page_size: String(mostRows) };
  /** @param {AbortSignal} signal */
  const load = (signal) => loadPage(sorted, signal);
  /** @type {(page: UsagePage, readAt: number) => unknown} */
  const show = ({ rows, complete_since: since }, readAt) => html`
    ${since && html`<p class="note">This list is incomplete: periods that ended before ${since} are no longer kept.</p>`}
    <${Rows} policy=${policy} rows=${rows} calendar=${calendar} readAt=${readAt} />`;
  const tools = html`<${Choice} label="Order" options=${orders} value=${sort} onPick=${(/** @type {string} */ sort) => selectUsage({ sort })} />`;
  return html`
    <${Card} id="users" heading="Usage by key" note="This list reads every key, so it does not update by itself." tools=${tools}>
      ${query.period
        ? html`<${Fetched} key=${JSON.stringify([sorted, refreshes])} load=${load} show=${show} />`
        : html`<${Empty} heading="Enter a month or day">Write it as YYYY-MM or YYYY-MM-DD, and press Enter.<//>`}
    <//>`;
}
