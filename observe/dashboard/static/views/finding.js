// What a look-up found in one policy: the key's counters, overrides and denials.
/** @import { Decision, Finding, Override, Target } from '../../types.js' */
import { assume, isInline, policyNamed, selected } from '../core/data.js';
import { html, valueOf } from '../core/dom.js';
import { currencyOf, isAddress, isMoney, pastedKey, sentence } from '../core/format.js';
import { effectOf, expiryOf, KeyActions, RemoveOverride } from '../parts/actions.js';
import { Denials, LastDeniedCall } from '../parts/denials.js';
import { ForceBadge } from '../parts/force.js';
import { LimitStates } from '../parts/limits.js';
import { Badge, Field, Notice } from '../parts/widgets.js';

/** @type {Partial<Record<Decision['source'], string>>} */
const caveats = {
  standby: "The key's owner is down. These numbers are from its replica.",
  share: "The key's owner is unreachable. These numbers are of this node's share only.",
  fail_open: "The key's owner is unreachable, so its requests are admitted without counting.",
  fail_closed: "The key's owner is unreachable, so its requests are denied.",
};

/** @param {{decision?: Decision}} props */
function State({ decision }) {
  if (!decision || decision.depends_on?.length) return html`<${Badge}>Not known<//>`;
  const { allowed, denied_by, source } = decision;
  if (!allowed) return html`<${Badge} tone="critical">Denied<//>`;
  if (denied_by.length > 0) return html`<${Badge} tone="shadow">Would be denied<//>`;
  return html`<${Badge} tone="ok">${source === 'none' ? 'Unlimited' : 'Admitted'}<//>`;
}

/** @param {string} field An element of a decision's depends_on. */
function adviceOn(field) {
  if (field === 'tier') return 'A key does not show its tier. Choose it above for a verdict.';
  if (field === 'rate') return 'Checks bring several rates under this name, and a key does not show which is its own.';
  if (field.startsWith('counts.')) return `Requests bring the count of ${field.slice('counts.'.length)}. Enter it above for a verdict.`;
  if (field === 'key') return 'The usage fits an override for a prefix, which a fingerprint does not show. Look up the key itself for a verdict.';
  return "An override for a network may apply. For a verdict, try a request with the client's address under Policies.";
}

/** @param {{decision: Decision}} props */
function Limits({ decision: { policy = '', limits, depends_on: unknown = [], in_use: inUse = [] } }) {
  if (unknown.length === 0) return limits.length > 0 && html`<${LimitStates} limits=${limits} inline=${isInline(policy)} />`;
  return html`
    <${Notice} tone="info">${unknown.map(adviceOn).join(' ')}<//>
    ${inUse.length === 0 && html`<p class="note">The key has no usage. These are the default limits.</p>`}
    <${LimitStates} limits=${inUse.length > 0 ? inUse : limits} inline=${isInline(policy)} verdict=${false} />`;
}

/** @param {string} hint The API's advice to send an attribute is of no use in this form. */
const hintText = (hint) => (hint.includes('the attribute ip')
  ? 'This was not looked up as an address. For that, write the network, such as 192.0.2.1/32 or 2001:db8::/64.'
  : sentence(hint));

/** @param {{decision?: Decision}} props */
function Counters({ decision }) {
  if (!decision) return html`<${Notice} tone="warning">The key's counters could not be read.<//>`;
  const { hint } = decision;
  const full = !decision.allowed && decision.cause === 'owner_full' && "The key's owner has no room for its counter. Raise limiter.max_keys, or add nodes.";
  const caveat = decision.detail ? sentence(decision.detail) : full || caveats[decision.source];
  return html`
    ${caveat && html`<${Notice} tone="warning">${caveat}<//>`}
    <${Limits} decision=${decision} />
    ${hint && !hint.startsWith('to see which limits apply') && html`<${Notice} tone="info">${hintText(hint)}<//>`}`;
}

/** @param {{target: Target, ofDenial?: boolean}} props A key does not say which tier its requests have, so a denial or the user must. */
function TierChoice({ target, ofDenial }) {
  const tiers = policyNamed(target.policy)?.tiers?.sets;
  const tier = selected.assumptions.get(target.policy)?.tier;
  /** @param {Event} event */
  const pick = (event) => assume(target.policy, { tier: valueOf(event) || undefined });
  return tiers && html`
    <${Field} label="Show the limits of">
      <select onChange=${pick}>
        <option value="" selected=${!tier}>${ofDenial ? 'The tier of the last denial' : 'Any tier'}</option>
        <option value="-" selected=${tier === '-'}>Requests without a tier</option>
        ${tiers.map(({ name }) => html`<option value=${name} selected=${name === tier}>Tier ${name}</option>`)}
      </select>
    <//>`;
}

/** @param {{target: Target}} props Nor does it say which counts they bring. */
function CountFields({ target }) {
  const limits = policyNamed(target.policy)?.limits.filter((limit) => limit.count_from) ?? [];
  const given = () => selected.assumptions.get(target.policy)?.counts;
  return limits.map((limit) => {
    const { name = target.policy, count_from: source } = limit;
    /** @param {Event} event */
    function enter(event) {
      const counts = { ...given(), [name]: Number(valueOf(event)) };
      if (!valueOf(event)) delete counts[name];
      assume(target.policy, { counts });
    }
    return html`
      <${Field} key=${JSON.stringify([target.policy, target.key, name])} label="Count of ${name}" hint=${isMoney(limit) ? `${source}, in ${currencyOf(limit)}` : source}>
        <input type="number" min="0" step=${isMoney(limit) ? 'any' : 1} defaultValue=${given()?.[name] ?? ''} onChange=${enter} />
      <//>`;
  });
}

/** @param {{override: Override, among: Override[], label: string}} props `label` is that of the key. */
function OverrideFact({ override, among, label }) {
  const { configured, network, layer, note } = override;
  return html`
    <dt>${layer ? 'On top' : 'Override'}</dt>
    <dd>
      ${effectOf(override)} <${ForceBadge} override=${override} />
      ${note && html`<p><bdi>${note}</bdi></p>`}
      <p class="note">${network && `Network (${network}) · `}${configured ? 'In the configuration' : expiryOf(override)}</p>
      ${!configured && html`<${RemoveOverride} override=${override} among=${among} label=${network ? `the network (${network}) of ${label}` : label} />`}
    </dd>`;
}

/** @param {{searched: Target, finding: Finding}} props */
export function PolicyFinding({ searched, finding }) {
  const { policy, fingerprint, shared, counters, denied_call: deniedCall, overrides = [], denials } = finding;
  // A dialog must not name one client when its action affects all.
  const target = shared ? { policy, key: 'global', label: 'global' } : { ...searched, policy };
  // A policy may take a bare address for the value of a header, and only the node knows whether a pasted space was meant.
  const isAmbiguous = (!searched.policy && isAddress(target.key)) || pastedKey(target.key) !== target.key;
  if (fingerprint && isAmbiguous) target.key = fingerprint;
  const tier = !selected.assumptions.get(policy)?.tier && counters?.tier;
  // With a chosen tier or count, the counters are those of a plain peek, and not of the denied call.
  const judgesDeniedCall = !selected.assumptions.has(policy) && !counters?.depends_on?.length;
  return html`
    <li class="stack finding">
      <div class="finding-head">
        <h4>${policy}</h4>
        <${KeyActions} target=${target} />
      </div>
      ${shared && html`<p class="note">All clients share these counters and denials.</p>`}
      <${TierChoice} target=${target} ofDenial=${finding.tier_of_denial} />
      <${CountFields} target=${target} />
      <dl class="facts">
        ${tier && html`<dt>Tier</dt><dd>${tier === '-' ? 'None' : tier} ${finding.tier_of_denial && html`<small>as in the last denied call</small>`}</dd>`}
        ${overrides.map((override) => html`<${OverrideFact} override=${override} among=${overrides} label=${target.label} />`)}
        <dt>Next check</dt><dd aria-live="polite"><${State} decision=${counters} /></dd>
        ${deniedCall && html`<${LastDeniedCall} call=${deniedCall} verdict=${judgesDeniedCall} />`}
      </dl>
      ${counters?.limits.some((limit) => limit.cooling) && html`
        <${Notice} tone="info">The key is banned or paused. A reset ends that, and a higher limit does not.<//>`}
      <${Counters} decision=${counters} />
      ${denials && html`<${Denials} denials=${denials} />`}
    </li>`;
}
