// Looking up one key's counters.
/** @import { Decision, Target } from '../../types.js' */
import { counters, overrides, policies, policyNamed, selected, selectTarget, top } from '../core/data.js';
import { Component, html, submitted, valueOf } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { currencyOf, isMoney, sentence } from '../core/format.js';
import { Loaded } from '../parts/access.js';
import { KeyActions, OverrideFacts, overridesOf } from '../parts/actions.js';
import { LimitStates } from '../parts/limits.js';
import { Badge, Card, Field, Key, Notice, verbatim } from '../parts/widgets.js';

/** @type {Partial<Record<Decision['source'], string>>} */
const caveats = {
  sketch: "The owner's table is full, so these numbers are estimates.",
  standby: "The key's owner is down. These numbers are from its replica.",
  share: "The key's owner is unreachable. These numbers are of this node's share only.",
  fail_open: "The key's owner is unreachable, so its requests are admitted without counting.",
  fail_closed: "The key's owner is unreachable, so its requests are denied.",
};

/** @param {{decision: Decision}} props */
function State({ decision: { allowed, denied_by, source, depends_on: unknown } }) {
  if (unknown?.length) return html`<${Badge}>Not known<//>`;
  if (!allowed) return html`<${Badge} tone="critical">Denied<//>`;
  if (denied_by.length > 0) return html`<${Badge} tone="shadow">Would be denied<//>`;
  return html`<${Badge} tone="ok">${source === 'none' ? 'Unlimited' : 'Admitted'}<//>`;
}

/** @param {string} field An element of a decision's depends_on. */
function adviceOn(field) {
  if (field === 'tier') return 'A key does not show its tier. Choose it above for a verdict.';
  if (field.startsWith('counts.')) return `Requests bring the count of ${field.slice('counts.'.length)}. Enter it above for a verdict.`;
  if (field === 'key') return 'The usage fits an override for a prefix, which a fingerprint does not show. Look up the key itself for a verdict.';
  return "The usage fits an override for a network. For a verdict, try a request with the client's address under Policies.";
}

/** @param {{decision: Decision}} props */
function Limits({ decision: { limits, depends_on: unknown = [], in_use: inUse = [] } }) {
  if (unknown.length === 0) return limits.length > 0 && html`<${LimitStates} limits=${limits} />`;
  return html`
    <${Notice} tone="info">${unknown.map(adviceOn).join(' ')}<//>
    ${inUse.length === 0 && html`<p class="note">The key has no usage. These are the default limits.</p>`}
    <${LimitStates} limits=${inUse.length > 0 ? inUse : limits} verdict=${false} />`;
}

/** @param {{target: Target, decision: Decision}} props */
function Counters({ target, decision }) {
  const { hint, tier } = decision;
  const caveat = decision.detail ? sentence(decision.detail) : caveats[decision.source];
  return html`
    <dl class="facts">
      <dt>Policy</dt><dd>${target.policy}</dd>
      ${tier && !target.tier && html`<dt>Tier</dt><dd>${tier === '-' ? 'None' : tier}</dd>`}
      <${OverrideFacts} overrides=${overridesOf(target)} />
      <dt>Next check</dt><dd aria-live="polite"><${State} decision=${decision} /></dd>
    </dl>
    ${caveat && html`<${Notice} tone="warning">${caveat}<//>`}
    <${Limits} decision=${decision} />
    ${hint && !hint.startsWith('to see which limits apply') && html`<${Notice} tone="info">${hintText(hint)}<//>`}
    ${!overrides.error?.refused && html`<${KeyActions} target=${target} />`}`;
}

/** @param {{target: Target}} props A key does not say which tier its requests have, so the user must. */
function TierChoice({ target }) {
  const tiers = policyNamed(target.policy)?.tiers?.sets;
  /** @param {Event} event */
  const pick = (event) => selectTarget({ ...target, tier: valueOf(event) || undefined });
  return tiers && html`
    <${Field} label="Show the limits of">
      <select onChange=${pick}>
        <option value="" selected=${!target.tier}>Any tier</option>
        <option value="-" selected=${target.tier === '-'}>Requests without a tier</option>
        ${tiers.map(({ name }) => html`<option value=${name} selected=${name === target.tier}>Tier ${name}</option>`)}
      </select>
    <//>`;
}

/** @param {{target: Target}} props Nor does it say which counts they bring. */
function CountFields({ target }) {
  const limits = policyNamed(target.policy)?.limits.filter((limit) => limit.count_from) ?? [];
  return limits.map((limit) => {
    const { name = target.policy, count_from: source } = limit;
    /** @param {Event} event */
    function enter(event) {
      const counts = { ...target.counts, [name]: Number(valueOf(event)) };
      if (!valueOf(event)) delete counts[name];
      selectTarget({ ...target, counts });
    }
    return html`
      <${Field} key=${JSON.stringify([target.policy, target.key, name])} label="Count of ${name}" hint=${isMoney(limit) ? `${source}, in ${currencyOf(limit)}` : source}>
        <input type="number" min="0" step=${isMoney(limit) ? 'any' : 1} defaultValue=${target.counts?.[name] ?? ''} onChange=${enter} />
      <//>`;
  });
}

/**
 * keyFor returns what to ask the API for, given text that may be copied from a top list. That
 * shortens fingerprints, and shows a network without its "ip=".
 * @type {(policy: string, text: string) => string}
 */
function keyFor(policy, text) {
  const rows = top.data ? [...top.data.denied.keys, ...top.data.busiest.keys] : [];
  const shortened = /^fp:[0-9a-f]+…$/.test(text) && rows.find((row) => row.policy === policy && row.fingerprint.startsWith(text.slice(0, -1)));
  if (shortened) return shortened.fingerprint;
  const key = policyNamed(policy)?.key ?? [];
  const fallsBackToAddress = key.length === 1 && /\|\s*ip\b/.test(key[0]);
  return fallsBackToAddress && /^[0-9a-f]*[.:][0-9a-f.:]*\/\d+$/.test(text) ? `ip=${text}` : text;
}

/** @param {string} hint The API's advice to send an attribute is of no use in this form. */
const hintText = (hint) => (hint.includes('the attribute ip')
  ? 'This was not looked up as an address. For that, write the network, such as 192.0.2.1/32 or 2001:db8::/64.'
  : sentence(hint));

/** @extends {Component<{}, {policy?: string}>} */
export class Lookup extends Component {
  /** @param {SubmitEvent} event */
  submit = (event) => {
    const field = submitted(event);
    selectTarget({ policy: field('policy'), key: keyFor(field('policy'), field('key')), label: field('key') });
  };

  render() {
    const { target } = selected;
    const all = policies.data?.policies ?? [];
    const policy = policyNamed(this.state.policy ?? target?.policy ?? selected.policy) ?? all.at(0);
    /** @param {Event} event */
    const pick = (event) => this.setState({ policy: valueOf(event) });
    /** @param {Decision} decision */
    const show = (decision) => html`<${Counters} target=${target} decision=${decision} />`;
    return html`
      <${Card} id="lookup" heading="Look up a key">
        <form class="stack" onSubmit=${this.submit}>
          <${Field} label="Policy">
            <select name="policy" required onChange=${pick}>
              ${all.map(({ name }) => html`<option key=${name} value=${name} selected=${name === policy?.name}>${name}</option>`)}
            </select>
          <//>
          <div class="fields">
            <${Field} label="Key or fingerprint"><input name="key" required ...${verbatim} /><//>
            <button class="primary">Look up</button>
          </div>
        </form>
        ${target && html`
          <div class="stack result">
            <${Watch} feed=${counters} />
            <h3><${Key} text=${target.label} wrap /></h3>
            <${TierChoice} target=${target} />
            <${CountFields} target=${target} />
            <${Loaded} feed=${counters} show=${show} />
          </div>`}
      <//>`;
  }
}
