/** @import { LimitResult } from '../../types.js' */
import { html } from '../core/dom.js';
import { count, duration, none } from '../core/format.js';
import { Meter } from './widgets.js';

/** @param {LimitResult} limit */
function outlook({ allowed, retry_after_ms: retry, reset_after_ms: reset }) {
  if (!allowed) return retry < 0 ? 'Denied until its override or limit changes' : `Admits again in ${duration(retry)}`;
  return reset > 0 ? `Fully restored in ${duration(reset)}` : 'Unused';
}

/** @param {LimitResult} limit Says when a limit applies, if that is not certain. */
function conditionOf({ tiers, override }) {
  return override ? 'under an override' : tiers?.map((tier) => (tier === '-' ? 'without a tier' : `tier ${tier}`)).join(', ');
}

/** @param {{limit: LimitResult, verdict: boolean}} props */
function LimitState({ limit, verdict }) {
  const { name, allowed, remaining, used, excess = 0, unit, count_from: source } = limit;
  const condition = conditionOf(limit);
  const title = html`<span class="name">${name}${condition && html`<span class="muted"> · ${condition}</span>`}</span>`;
  const units = unit === 'bytes' || unit === 'tokens' ? ` ${unit}` : '';
  if (source) {
    return html`<li>${title}<b>${used === undefined ? none : count(used + excess)}${units} used</b><span class="note">Requests bring the count in ${source}.</span></li>`;
  }
  // A bucket's burst can differ from its count.
  const capacity = used === undefined ? Math.max(limit.limit, remaining) : used + remaining;
  const share = allowed && limit.reset_after_ms === 0 ? 0 : capacity > 0 ? 1 - remaining / capacity : 1;
  const spent = (used ?? 0) + excess;
  const notes = [
    spent > 0 && `${count(spent)} used`,
    verdict && excess > 0 && `${count(excess)} over the limit`,
    verdict ? outlook(limit) : `The limit is ${count(limit.limit)}`,
  ];
  return html`
    <li>
      ${title}
      <b>${count(remaining)}${units} left</b>
      <${Meter} share=${share} kind=${allowed || !verdict ? 'admitted' : 'denied'} />
      <span class="note">${notes.filter(Boolean).join(' · ')}</span>
    </li>`;
}

/** @param {{limits: LimitResult[], verdict?: boolean}} props What a key has left under each limit. */
export const LimitStates = ({ limits, verdict = true }) => html`
  <ul class="bars">${limits.map((limit) => html`<${LimitState} limit=${limit} verdict=${verdict} />`)}</ul>`;
