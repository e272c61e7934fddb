// Looking up one key, in one policy or in all.
/** @import { Finding, Findings, Target } from '../../types.js' */
import { findings, inlinePolicies, isInline, may, policies, policyNamed, selected, selectTarget, top } from '../core/data.js';
import { html, submitted } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { pastedKey, someOf } from '../core/format.js';
import { Loaded } from '../parts/access.js';
import { Moment } from '../parts/denials.js';
import { policyOf } from '../parts/toptable.js';
import { Card, Empty, Field, Key, Notice, Paged, verbatim } from '../parts/widgets.js';
import { PolicyFinding } from './finding.js';
import { SkippedPolicies } from './skipped.js';

/**
 * keyFor returns what to ask the API for, given text that may be copied from a top list. That
 * shortens fingerprints, and shows a network without its "ip=".
 * @type {(policy: string, typed: string) => string}
 */
function keyFor(policy, typed) {
  const text = pastedKey(typed);
  const rows = top.data ? [...top.data.denied.keys, ...top.data.busiest.keys] : [];
  const searched = rows.filter((row) => !policy || policyOf(row) === policy);
  const shortened = /^fp:[0-9a-f]+…$/.test(text) && searched.find((row) => row.fingerprint.startsWith(text.slice(0, -1)));
  if (shortened) return shortened.fingerprint;
  const key = policyNamed(policy)?.key ?? [];
  const fallsBackToAddress = key.length === 1 && /\|\s*ip\b/.test(key[0]);
  const needsSource = !policy || isInline(policy) || fallsBackToAddress;
  // The node tries a pasted address both with and without its spaces.
  return needsSource && /^[0-9a-f]*[.:][0-9a-f.:]*\/\d+$/.test(text) ? `ip=${text}` : typed;
}

/** @param {{target: Target, found: Findings}} props */
function Result({ target, found: { policies: all, history_since: since, missing = [], unread = 0, unsearched = [], skipped = [] } }) {
  /** @param {Finding} finding */
  const entry = (finding) => html`<${PolicyFinding} key=${`${finding.policy} ${finding.fingerprint}`} searched=${target} finding=${finding} />`;
  /** @param {Finding[]} shown */
  const show = (shown) => html`<ul class="stack">${shown.map(entry)}</ul>`;
  /** @param {typeof missing} members */
  const withReasons = (members) => someOf(members.map(({ member, reason }) => `${member} (${reason})`));
  const absent = withReasons(missing);
  return html`
    ${absent && html`<${Notice} tone="warning" heading="Denials may be missing.">Not included: ${absent}.<//>`}
    ${unsearched.length > 0 && html`
      <${Notice} tone="warning" heading="Policies may be missing.">This node cannot search those of ${withReasons(unsearched)}.<//>`}
    ${unread > 0 && html`<${Notice} tone="warning" heading="Counters may be missing.">No owner has reported those of ${unread} of the policies.<//>`}
    ${skipped.length > 0 && html`<${SkippedPolicies} skipped=${skipped} searched=${target.key} />`}
    ${all.length === 0
      ? html`<${Empty} heading="Nothing found">No counter, override or recent denial was found. ${may('support') && 'To override the key, choose a policy.'}<//>`
      : html`<${Paged} items=${all} size=${5} show=${show} />`}
    ${since
      ? html`<p class="note">Denials before <${Moment} time=${since} /> may be missing.</p>`
      : html`<p class="note">The roles read, support and admin also see the key's overrides and recent denials.</p>`}`;
}

/** @param {SubmitEvent} event */
function submit(event) {
  const field = submitted(event);
  selectTarget({ policy: field('policy'), key: keyFor(field('policy'), field('key')), label: pastedKey(field('key')) });
}

export function Lookup() {
  const { target } = selected;
  const all = [policies, inlinePolicies].flatMap((feed) => feed.data?.policies ?? []);
  /** @param {Findings} found */
  const show = (found) => html`<${Result} target=${target} found=${found} />`;
  return html`
    <${Card} id="lookup" heading="Look up a key">
      ${may('read') && html`<${Watch} feed=${inlinePolicies} />`}
      <form class="stack" onSubmit=${submit}>
        <${Field} label="Policy">
          <select name="policy" key=${may('read')}>
            ${may('read') && html`<option value="">All policies</option>`}
            ${all.map(({ name }) => html`<option key=${name} value=${name}>${name}</option>`)}
          </select>
        <//>
        <div class="fields">
          <${Field} label="Key or fingerprint"><input name="key" required ...${verbatim} /><//>
          <button class="primary">Look up</button>
        </div>
      </form>
      ${target && html`
        <div class="stack result">
          <${Watch} feed=${findings} />
          <h3><${Key} text=${target.label} wrap /></h3>
          ${target.policy && html`<p class="note">Only ${target.policy} was searched.</p>`}
          <${Loaded} feed=${findings} show=${show} />
        </div>`}
    <//>`;
}
