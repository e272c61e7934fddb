// One key's periods, in the Usage view.
/** @import { Policy, Target, UsageRow } from '../../types.js' */
/** @import { Calendar } from '../core/calendar.js' */
import { selectUsage } from '../core/data.js';
import { html, submitted } from '../core/dom.js';
import { inDays, pastedKey } from '../core/format.js';
import { loadAllPages } from '../core/usage.js';
import { Fetched } from '../parts/fetched.js';
import { PeriodChart } from '../parts/periodchart.js';
import { allowance, boundsOf, Finality, Period, quantity, Tier } from '../parts/usagerow.js';
import { Card, Empty, Field, Key, Paged, verbatim } from '../parts/widgets.js';

/** @type {(rows: UsageRow[], calendar: Calendar) => unknown} */
const table = (rows, calendar) => html`
  <table class="plain">
    <thead><tr><th>Period (${calendar.zone})</th><th class="number">Used</th></tr></thead>
    <tbody>
      ${rows.map((row) => html`
        <tr>
          <td><div><${Period} row=${row} calendar=${calendar} /></div><${Finality} row=${row} /> <${Tier} row=${row} /></td>
          <td class="number">
            <b>${quantity(row, 'used')}</b>
            <p class="note">of ${allowance(row)}</p>
            ${row.excess > 0 && html`<p class="note">${quantity(row, 'excess')} over</p>`}
          </td>
        </tr>`)}
    </tbody>
  </table>`;

/** @type {(rows: UsageRow[], calendar: Calendar) => unknown} */
function periods(rows, calendar) {
  if (rows.length === 0) {
    return html`<${Empty} heading="No usage">This key has not used this limit in any period that is kept. Check its spelling.<//>`;
  }
  // A typed value can select two keys: the one that checks give, and the one built from requests.
  const fingerprints = [...new Set(rows.map((row) => row.fingerprint))];
  return fingerprints.map((fingerprint) => {
    const own = rows.filter((row) => row.fingerprint === fingerprint);
    // A tier with another length of period has a counter, and so a run of rows, of its own.
    own.sort((a, b) => (boundsOf(a)?.start ?? 0) - (boundsOf(b)?.start ?? 0));
    return html`
      <div class="stack tight" key=${fingerprint}>
        ${fingerprints.length > 1 && html`<${Key} text=${fingerprint} wrap />`}
        <${PeriodChart} rows=${own} calendar=${calendar} />
        <${Paged} items=${own.toReversed()} size=${6} show=${(/** @type {UsageRow[]} */ shown) => table(shown, calendar)} />
      </div>`;
  });
}

let timesShown = 0;

/** @param {Target} target Loads a key's history, also if it is already shown. */
export function showHistory(target) {
  timesShown++;
  selectUsage({ target });
}

/** @param {{policy: Policy, name: string, calendar: Calendar, target?: Target, refreshes: number}} props name is that of the limit. */
export function KeyHistory({ policy, name, calendar, target, refreshes }) {
  /** @param {SubmitEvent} event */
  function submit(event) {
    const key = pastedKey(submitted(event)('key'));
    showHistory({ policy: policy.name, key, label: key });
  }
  const query = { policy: policy.name, name, key: target?.key, period: 'all' };
  /** @param {AbortSignal} signal */
  const load = (signal) => loadAllPages(query, signal);
  /** @param {UsageRow[]} rows */
  const show = (rows) => periods(rows, calendar);
  const kept = policy.keep_usage ? `Periods are kept for ${inDays(policy.keep_usage)}.` : 'Set keep_usage to keep more than the previous period.';
  return html`
    <${Card} id="history" heading="A key's periods" note=${kept}>
      <form class="fields" onSubmit=${submit}>
        <${Field} label="Key or fingerprint"><input name="key" required ...${verbatim} /><//>
        <button>Show</button>
      </form>
      ${target?.policy === policy.name
        ? html`
          <div class="stack result">
            <h3><${Key} text=${target.label} wrap /></h3>
            <${Fetched} key=${JSON.stringify([query, refreshes, timesShown])} load=${load} show=${show} />
          </div>`
        : html`<p class="note foot">Enter a key, or choose one in the list.</p>`}
    <//>`;
}
