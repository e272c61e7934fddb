/** @import { Denials, Report } from '../../types.js' */
/** @import { Line } from '../parts/chart.js' */
import { caller, may, period, topFew } from '../core/data.js';
import { html } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { count, duration, latency, none, percent, plural, rate, short } from '../core/format.js';
import { mean, perSecond, recent, sum, totals } from '../core/series.js';
import { Loaded, Reading } from '../parts/access.js';
import { Chart } from '../parts/chart.js';
import { countUp, Problems } from '../parts/health.js';
import { TopTable } from '../parts/toptable.js';
import { Badge, Card, Empty, Meter, Notice, Paged } from '../parts/widgets.js';

/** @param {{label: string, value: string, note: string, when: string}} props `when` is the time that both numbers cover. */
const Tile = ({ label, value, note, when }) => html`
  <div class="card tile">
    <dt>${label}</dt><dd class="value">${value}</dd><dd class="note">${note}</dd><dd class="note">${when}</dd>
  </div>`;

/** @param {{report: Report}} props */
function Tiles({ report }) {
  const { total, members, latency: { window_p50_us: p50, window_p99_us: p99 } } = report;
  const { checks, denied } = totals(total);
  const average = sum([total.admitted, total.denied, total.errors].map((counts) => mean(perSecond(report, counts))));
  const first = total.admitted.findIndex((n) => n !== null); // above 0 in a cluster that is younger than the time range
  const when = `In ${first > 0 ? `the last ${duration((total.admitted.length - first) * report.step_ms)}` : period()}`;
  const up = countUp(members);
  const whyUntimed = caller.data?.policies ? 'A token with a scope does not show it' : 'Embedded nodes do not report it';
  const untimed = checks ? whyUntimed : 'No checks';
  return html`
    <dl class="tiles">
      <${Tile} label="Checks per second, average" value=${short(average)} note=${plural(checks, 'check')} when=${when} />
      <${Tile} label="Denied" value=${checks ? percent(denied / checks) : none} note=${plural(denied, 'check')} when=${when} />
      <${Tile} label="Latency, p99" value=${p99 === null ? none : latency(p99)} when=${when}
        note=${p50 === null ? untimed : `Median ${latency(p50)}`} />
      <${Tile} label="Nodes up" value="${up} of ${members.length}" when="Now"
        note=${up < members.length ? `${members.length - up} down` : `Seen from ${report.self}`} />
    </dl>`;
}

/** @type {(report: Report) => Line[]} */
function trafficLines(report) {
  const { admitted, denied, shadow_denied, errors } = report.total;
  return [
    { label: 'Admitted', kind: 'admitted', values: admitted },
    { label: 'Denied', kind: 'denied', values: denied },
    { label: 'Would deny', kind: 'shadow', values: shadow_denied, dashed: true },
    { label: 'Errors', kind: 'errors', values: errors, dashed: true },
  ]
    .filter((line) => !line.dashed || sum(line.values) > 0)
    .map((line) => ({ ...line, values: perSecond(report, line.values) }));
}

/** @param {{row: Denials, most: number}} props */
function DenyingLimit({ row: { policy, limit, reason, shadow, checks }, most }) {
  const cause = reason ?? (limit !== policy && limit);
  return html`
    <li>
      <span class="name">
        ${policy || 'Not known'}${cause && html`<span class="muted"> / ${cause}</span>`} ${shadow && html`<${Badge} tone="shadow">Shadow<//>`}
      </span>
      <b>${count(checks)}</b>
      <${Meter} share=${checks / most} kind=${shadow ? 'shadow' : 'denied'} />
    </li>`;
}

/** @param {{rows: Denials[]}} props */
function DenyingLimits({ rows }) {
  if (rows.length === 0) return html`<${Empty} heading="No denials">No limit was exceeded in ${period()}.<//>`;
  const most = Math.max(...rows.map((row) => row.checks));
  /** @param {Denials[]} shown */
  const show = (shown) => html`<ul class="bars">${shown.map((row) => html`<${DenyingLimit} row=${row} most=${most} />`)}</ul>`;
  return html`
    <${Paged} items=${rows} size=${6} show=${show} />
    <p class="note foot">
      A check counts once, under what denied it longest. ${rows.some((row) => row.shadow) && 'Those in shadow were admitted.'}
    </p>`;
}

/** @param {{report: Report}} props */
export function Overview({ report }) {
  const latencyLines = [
    { label: 'p99', kind: 'p99', values: report.latency.p99_us },
    { label: 'Median', kind: 'p50', values: report.latency.p50_us },
  ];
  const legend = `The legend shows the last ${duration(recent(report, report.total.admitted).length * report.step_ms)}.`;
  return html`
    <${Problems} report=${report} />
    ${totals(report.total).checks === 0 && html`
      <${Notice} tone="info" heading="No checks in ${period()}.">
        Traffic appears here once an application calls <code>POST /v1/check</code> or a gateway calls <code>/gateway</code>.
      <//>`}
    <${Tiles} report=${report} />
    <div class="columns">
      <${Card} id="traffic" heading="Admitted and denied" note=${legend}>
        <${Chart} name="Checks per second" report=${report} lines=${trafficLines(report)} format=${rate} />
      <//>
      <${Card} id="latency" heading="Time to decide" note=${legend}>
        <${Chart} name="Time to decide a check" report=${report} lines=${latencyLines} format=${latency} logarithmic />
      <//>
      <${Card} id="most-denied" heading="Most denied keys" tools=${may('read') && html`<a href="#/keys">All keys</a>`}>
        <${Reading}>
          <${Watch} feed=${topFew} />
          <${Loaded} feed=${topFew} show=${() => html`<${TopTable} top=${topFew.data} list="denied" />`} />
        <//>
      <//>
      <${Card} id="denying-limits" heading="Denials by limit" tools=${html`<a href="#/policies">All policies</a>`}>
        <${DenyingLimits} rows=${report.denials} />
      <//>
    </div>`;
}
