/** @import { LimitResult } from '../../types.js' */
import { policyNamed } from '../core/data.js';
import { html } from '../core/dom.js';
import { count, duration, exact, money, none } from '../core/format.js';
import { Meter } from './widgets.js';

/** @param {LimitResult} limit */
function outlook({ allowed, cooling, retry_after_ms: retry, reset_after_ms: reset }) {
  if (cooling && retry > 0) return `Paused or in a cooldown for ${duration(retry)}`;
  if (!allowed) return retry < 0 ? 'Denied until its override or limit changes' : `Admits again in ${duration(retry)}`;
  if (reset < 0) return 'Never resets';
  return reset > 0 ? `Fully restored in ${duration(reset)}` : 'Unused';
}

/** @param {LimitResult} limit Says when a limit applies, if that is not certain. */
function conditionOf({ tiers, override }) {
  return override ? 'under an override' : tiers?.map((tier) => (tier === '-' ? 'without a tier' : `tier ${tier}`)).join(', ');
}

/** @param {LimitResult} limit Returns the thresholds that its policy has for it. */
function thresholdsOf({ name }) {
  const [policy, own] = name.split('/');
  return policyNamed(policy)?.limits.find((limit) => !own || limit.name === own)?.notify_at;
}

/** @param {{limit: LimitResult, verdict: boolean, inline: boolean}} props */
function LimitState({ limit, verdict, inline }) {
  const { name, allowed, remaining, used, excess = 0, unit, soft, count_from: source } = limit;
  const condition = [soft && 'soft', conditionOf(limit)].filter(Boolean).join(' · ');
  const title = html`<span class="name">${name}${condition && html`<span class="muted"> · ${condition}</span>`}</span>`;
  const units = limit.money || unit === 'requests' || unit === 'concurrent-requests' ? '' : ` ${unit}`;
  /** @param {number} n */
  const number = (n) => (limit.money ? money(n, limit.money.currency) : (soft ? exact : count)(n)); // what is billed is not rounded
  if (source) {
    return html`<li>${title}<b>${used === undefined ? none : number(used + excess)}${units} used</b><span class="note">Requests bring the count in ${source}.</span></li>`;
  }
  const capacity = limit.capacity ?? limit.limit; // a bucket's size can differ from its count
  const left = limit.capacity ? `${number(remaining)} of ${number(capacity)}` : number(remaining);
  const share = allowed && limit.reset_after_ms === 0 ? 0 : capacity > 0 ? 1 - remaining / capacity : 1;
  const spent = used === undefined ? 0 : used + excess;
  const overage = verdict && soft && excess > 0;
  const thresholds = !inline && thresholdsOf(limit); // a configured policy may have an inline limit's name
  const notes = [
    spent > 0 && `${number(spent)} used`,
    verdict && !soft && excess > 0 && `${number(excess)} over the limit`,
    verdict ? outlook(limit) : `The limit is ${number(limit.limit)}`,
    thresholds && `The policy notifies at ${thresholds.join(', ')}`,
  ];
  return html`
    <li>
      ${title}
      <b>${overage ? number(excess) : left}${units} ${overage ? 'over' : 'left'}</b>
      <${Meter} share=${share} kind=${verdict && !allowed ? 'denied' : overage ? 'warning' : 'admitted'} />
      <span class="note">${notes.filter(Boolean).join(' · ')}</span>
    </li>`;
}

/** @param {{limits: LimitResult[], verdict?: boolean, inline?: boolean}} props What a key has left under each limit. */
export const LimitStates = ({ limits, verdict = true, inline = false }) => html`
  <ul class="bars">${limits.map((limit) => html`<${LimitState} limit=${limit} verdict=${verdict} inline=${inline} />`)}</ul>`;
