// One key's periods as bars. Each bar spans its period, so a period without usage leaves a gap.
/** @import { UsageRow } from '../../types.js' */
/** @import { Calendar } from '../core/calendar.js' */
import { html } from '../core/dom.js';
import { plural, short } from '../core/format.js';
import { allowance, boundsOf, quantity } from './usagerow.js';

// More bars than this would be too thin on a phone.
const mostBars = 36;

/** @param {number} highest Returns round values from 0 to at least highest, at most five of them. */
function ticksUpTo(highest) {
  const power = 10 ** Math.max(0, Math.floor(Math.log10(highest / 4)));
  const step = power * ([1, 2, 5].find((factor) => 4 * factor * power >= highest) ?? 10);
  return Array.from({ length: Math.ceil(highest / step) + 1 }, (_, i) => i * step);
}

/** @type {(part: number, whole: number) => string} */
const share = (part, whole) => `${(100 * part) / whole}%`;

/** @param {{rows: UsageRow[], calendar: Calendar}} props The rows go from the oldest to the newest. */
export function PeriodChart({ rows, calendar }) {
  const { unit, money } = rows[rows.length - 1];
  // Periods from before a change of unit do not belong on the same axis.
  const bars = rows.flatMap((row) => {
    const bounds = boundsOf(row);
    return bounds && row.unit === unit ? [{ row, ...bounds }] : [];
  }).slice(-mostBars);
  if (bars.length === 0) return null;

  const from = Math.min(...bars.map((bar) => bar.start));
  const until = Math.max(...bars.map((bar) => bar.end));
  const dates = calendar.formatFor(bars[0].end - bars[0].start);
  const peak = bars.reduce((a, b) => (b.row.used > a.row.used ? b : a)).row;
  // A limit far above the usage would flatten the bars, so it stays off the chart.
  const limits = bars.map(({ row }) => row.limit).filter((limit) => limit <= 10 * peak.used);
  const ticks = ticksUpTo(Math.max(1, peak.used, ...limits));
  const top = ticks[ticks.length - 1];

  return html`
    <ul class="legend">
      <li><i class="admitted" />Used (${money ? money.currency.toUpperCase() : unit})</li>
      ${bars.some(({ row }) => row.excess > 0) && html`<li><i class="denied" />Excess</li>`}
      ${limits.length > 0 && html`<li><i class="dashed" />Limit</li>`}
    </ul>
    <div class="periods" role="img" aria-label="Usage in ${plural(bars.length, 'period')}, at most ${quantity(peak, 'used')} of ${allowance(peak)}.">
      <div class="area">
        ${ticks.map((tick) => html`
          <div class="tick" style=${{ bottom: share(tick, top) }}><span>${short(money ? tick / 1e6 : tick)}</span></div>`)}
        ${bars.map(({ row, start, end }) => html`
          <div class="period ${row.final ? '' : 'open'}" title="${calendar.range(start, end)}: ${quantity(row, 'used')} of ${allowance(row)}"
            style=${{ left: share(start - from, until - from), width: share(end - start, until - from) }}>
            <i class="denied" style=${{ height: share(row.excess, top) }} />
            <i class="admitted" style=${{ height: share(row.used - row.excess, top) }} />
            ${row.limit <= top && html`<span class="limit" style=${{ bottom: share(row.limit, top) }} />`}
          </div>`)}
      </div>
      <div class="ends"><span>${dates.format(from)}</span><span>${dates.format(until)}</span></div>
    </div>`;
}
