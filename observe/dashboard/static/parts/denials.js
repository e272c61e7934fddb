// A key's recent denials in one policy.
/** @import { Denial, DeniedCall } from '../../types.js' */
import { html } from '../core/dom.js';
import { clock, dateAndTime, exact, money, plural } from '../core/format.js';
import { Badge, Paged } from './widgets.js';

/** @type {Record<string, string>} */
const reasons = {
  limit: 'Over the limit',
  blocked: 'Blocked',
  cooldown: 'Banned by a cooldown',
  paused: 'Paused',
  unavailable: 'Could not be counted',
};

/** @type {Record<string, string>} */
const deciders = {
  owner: "the key's owner",
  standby: "a fallback: the owner's standby",
  share: "a fallback: one node's share",
  fail_closed: 'a fallback that denies every request',
};

/** @type {Record<string, string>} */
const causes = {
  overloaded: 'the node was overloaded',
  owner_slow: 'the owner was too slow',
  owner_unreachable: 'the owner was unreachable',
  not_stored: 'the owner could not store the count',
  owner_full: 'the owner was full',
};

/** @param {Denial} denial */
function decidedBy({ source, cause }) {
  const decider = `Decided by ${deciders[source] ?? source}`;
  return cause ? `${decider}, because ${causes[cause] ?? cause}` : decider;
}

/** @param {string} time In RFC 3339. It is shown with its date unless that is today. */
function timeText(time) {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date().toDateString();
  return (isToday ? clock : dateAndTime)(date.getTime());
}

/** @param {{time: string}} props */
export const Moment = ({ time }) => html`<time datetime=${time}>${timeText(time)}</time>`;

/** @param {{denial: Denial}} props */
const Entry = ({ denial, denial: { first, last, count, limit, reason, source, shadow } }) => html`
  <li>
    <span>
      <${Moment} time=${first} />${timeText(first) !== timeText(last) && html` to <${Moment} time=${last} />`}
      ${shadow && html` <${Badge} tone="shadow">Shadow<//>`}
    </span>
    <b>${plural(count, 'denial')}</b>
    <span class="note">${reasons[reason] ?? reason}${limit && ` (${limit})`}${source !== 'none' && ` · ${decidedBy(denial)}`}</span>
  </li>`;

/** @param {DeniedCall['limits'][number]} limit Says how the cost of a call compares with a limit. */
function comparison({ unit, cost, capacity, remaining, allowed, over_max: overMax }) {
  const currency = /^micro-([a-z]{3})$/.exec(unit)?.[1];
  /** @param {number} n */
  const number = (n) => (currency ? money(n, currency) : exact(n));
  const left = `${number(remaining)} of ${number(capacity)} left`;
  if (cost === 0) return left; // it is paid later, or free
  const costs = `it costs ${number(cost)}`;
  if (!allowed && overMax) return `${costs}, and is above the max that the policy sets for one call`;
  if (!allowed && cost > capacity) return `${costs}, more than the ${number(capacity)} that the limit admits at once`;
  return `${costs}, with ${left}`;
}

/** @param {{call: DeniedCall, verdict: boolean}} props It is left out if it adds nothing to the verdict. */
export function LastDeniedCall({ call: { tier, limits }, verdict }) {
  const isPlain = limits.every((limit) => limit.cost <= 1 && !limit.over_max);
  if (limits.length === 0 || (verdict && isPlain)) return null;
  const outlook = limits.every((limit) => limit.allowed) ? 'It fits its limits now' : 'It would be denied again';
  return html`
    <dt>Last denied call</dt>
    <dd>
      ${outlook}${tier && ` (tier ${tier})`}
      ${limits.map((limit) => html`<p class="note">${limit.name}: ${comparison(limit)}</p>`)}
    </dd>`;
}

/** @param {{denials: Denial[]}} props */
export function Denials({ denials }) {
  if (denials.length === 0) return html`<p class="note">No recent denials.</p>`;
  /** @param {Denial[]} shown */
  const show = (shown) => html`<ul class="stack tight">${shown.map((denial) => html`<${Entry} denial=${denial} />`)}</ul>`;
  return html`
    <div class="denials">
      <h5>Recent denials</h5>
      <${Paged} items=${denials} size=${3} show=${show} />
    </div>`;
}
