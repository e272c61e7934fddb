// A key's recent denials in one policy.
/** @import { Denial } from '../../types.js' */
import { html } from '../core/dom.js';
import { clock, dateAndTime, plural } from '../core/format.js';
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
  sketch: 'an owner whose table was full',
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
