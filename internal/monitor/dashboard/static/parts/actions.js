// The dialogs that change a key: reset it, override its limits, or remove its override.
/** @import { Limit, Override, Target } from '../../types.js' */
import { call } from '../core/api.js';
import { findings, inlinePolicies, isInline, overriddenKeys, overrides, policyNamed } from '../core/data.js';
import { Component, html, valueOf } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { currencyOf, duration, exact, isMoney, limitText, money, rateOf } from '../core/format.js';
import { announce, FormDialog, openDialog } from './dialog.js';
import { Choice, Field, Key, Notice, verbatim } from './widgets.js';

/** @param {Override} override */
export function effectOf({ policy, blocked, unlimited, limits = [] }) {
  if (blocked) return 'Blocked';
  if (unlimited) return 'Unlimited';
  return limits.map((l) => (l.name && l.name !== policy ? `${l.name}: ${limitText(l)}` : limitText(l))).join('; ');
}

/** @param {Override} override */
export const expiryOf = ({ expires_in_ms: left }) => (left ? `Expires in ${duration(left)}` : 'Never expires');

/** @param {Target} target Returns its temporary layer and its override, if this page can tell which those are. */
const overridesOf = (target) => overrides.data?.overrides.filter(({ policy, fingerprint }) =>
  policy === target.policy && [fingerprint, overriddenKeys.get(fingerprint)].includes(target.key)) ?? [];

/** @param {{overrides: Override[]}} props Entries for a list of facts. */
const OverrideFacts = ({ overrides }) => overrides.map((override) => html`
  <dt>${override.layer ? 'On top' : 'Override'}</dt>
  <dd>${effectOf(override)}${override.note && html` <small><bdi>${override.note}</bdi></small>`}</dd>`);

/** @param {{target: Target, overrides?: Override[]}} props */
const Subject = ({ target, overrides = [] }) => html`
  <dl class="facts subject">
    <dt>Key</dt><dd><${Key} text=${target.label} wrap /></dd>
    <dt>Policy</dt><dd>${target.policy}</dd>
    <${OverrideFacts} overrides=${overrides} />
  </dl>`;

const reload = () => Promise.all([findings.refresh(), overrides.refresh()]);

/** @param {Target} target Returns the names of its limits whose usage a reset deletes only if they are named. */
function billedLimits(target) {
  const policy = policyNamed(target.policy);
  const ofTiers = policy?.tiers?.sets.flatMap((tier) => tier.limits ?? []) ?? [];
  const ofOverrides = overridesOf(target).flatMap((override) => override.limits ?? []);
  const billed = [...(policy?.limits ?? []), ...ofTiers, ...ofOverrides]
    .filter((limit) => limit.durable || limit.soft || isMoney(limit) || limit.period === 'lifetime');
  return [...new Set(billed.map((limit) => limit.name ?? target.policy))];
}

/** @param {{name: string, unit: string, used: number}} cleared */
function clearedText({ name, unit, used }) {
  const currency = /^micro-([a-z]{3})$/.exec(unit)?.[1];
  return `${currency ? money(used, currency) : `${exact(used)} ${unit}`} of ${name}`;
}

/** @param {Target} target */
function confirmReset(target) {
  /** @param {(name: string) => string} field */
  async function reset(field) {
    const limit = field('limit') || undefined;
    const { found, kept, cleared } = await call('../v1/reset', { policy: target.policy, key: target.key, limit });
    await reload();
    if (found === false) announce('The key had no usage to reset.');
    else if (cleared) announce(`The reset deleted ${cleared.map(clearedText).join(' and ')}.`);
    else if (limit) announce(`The key had no durable or billed usage of ${limit}.`);
    else announce(`The key's counters in ${target.policy} were reset${kept ? `, except its usage of ${kept.join(' and ')}` : ''}.`);
  }
  const billed = billedLimits(target);
  openDialog(html`
    <${FormDialog} heading="Reset this key?" verb="Reset key" danger onConfirm=${reset}>
      <${Subject} target=${target} />
      <p>This clears its counters, cooldowns and pause, and cannot be undone. Durable or billed usage stays unless you choose its limit. An override stays in force.</p>
      ${billed.length > 0 && html`
        <${Field} label="Reset">
          <select name="limit">
            <option value="">All but durable or billed usage</option>
            ${billed.map((name) => html`<option value=${name}>Only ${name}, and delete its usage</option>`)}
          </select>
        <//>`}
    <//>`);
}

/** @type {(override: Override, label: string) => void} */
function confirmRemoval(override, label) {
  const { policy, fingerprint: key, layer } = override;
  const target = { policy, key, label };
  const removed = layer ? [override] : overridesOf(target);
  async function remove() {
    await call('../v1/overrides/remove', { policy, key, layer });
    await reload();
    announce('The override was removed.');
  }
  openDialog(html`
    <${FormDialog} heading="Remove this override?" verb="Remove override" danger onConfirm=${remove}>
      <${Subject} target=${target} overrides=${removed} />
      <p>${removed.length > 1 && 'This also removes the temporary override on top. '}${layer ? 'What is beneath it will apply again.' : 'The configured limits will apply again.'}</p>
    <//>`);
}

/** @param {{override: Override, label: string}} props `label` is that of its key. */
export const RemoveOverride = ({ override, label }) => html`
  <button class="small" aria-label="Remove the ${override.layer ? 'top ' : ''}override of ${label} in ${override.policy}"
    onClick=${() => confirmRemoval(override, label)}>Remove</button>`;

const effects = { limits: 'Other limits', unlimited: 'Unlimited', blocked: 'Blocked' };

const expiries = [
  ['15m', 'In 15 minutes'],
  ['1h', 'In 1 hour'],
  ['24h', 'In 24 hours'],
  ['7d', 'In 7 days'],
  ['custom', 'After another time…'],
  ['', 'Never'],
];

/** @param {{limit: Limit}} props */
function LimitFields({ limit }) {
  const { name, algorithm } = limit;
  return html`
    <fieldset>
      <legend>${name} <small>configured: ${limitText(limit)}</small></legend>
      <div class="fields">
        ${algorithm === 'concurrency'
          ? html`<${Field} label="Slots"><input name="count ${name}" type="number" min="0" placeholder=${limit.count} /><//>`
          : html`<${Field} label="Rate" hint=${currencyOf(limit)}><input name="rate ${name}" placeholder=${rateOf(limit)} ...${verbatim} /><//>`}
        ${algorithm?.endsWith('_bucket') && html`
          <${Field} label="Burst" hint=${isMoney(limit) ? `${currencyOf(limit)}, optional` : 'optional'}><input name="burst ${name}" type="number" min="0" step=${isMoney(limit) ? 'any' : 1} /><//>`}
      </div>
    </fieldset>`;
}

/**
 * changedLimits returns the limits for which the form has a value.
 * @type {(limits: Limit[], field: (name: string) => string) => {name?: string}[]}
 */
function changedLimits(limits, field) {
  const changed = limits.flatMap(/** @returns {object[]} */ (limit) => {
    const { name } = limit;
    const [rate, count, burst] = ['rate', 'count', 'burst'].map((part) => field(`${part} ${name}`).trim());
    if (count) return [{ name, count: Number(count) }];
    if (!rate && !burst) return [];
    return [{ name, rate: rate || rateOf(limit), burst: burst ? Number(burst) : undefined }];
  });
  if (changed.length === 0) throw new Error('Enter a new value for at least one limit.');
  return changed;
}

/** @extends {Component<{target: Target}, {effect: keyof typeof effects, expiry: string, layer?: boolean}>} */
class OverrideDialog extends Component {
  state = { effect: /** @type {keyof typeof effects} */ ('limits'), expiry: '1h', layer: /** @type {boolean | undefined} */ (undefined) };

  /** A temporary override goes on top of a permanent one, unless the user chooses otherwise. */
  get layer() {
    const { expiry, layer } = this.state;
    return expiry !== '' && (layer ?? overridesOf(this.props.target).some((override) => !override.expires_in_ms));
  }

  get limits() {
    return policyNamed(this.props.target.policy)?.limits ?? [];
  }

  /** @param {(name: string) => string} field */
  save = async (field) => {
    const { policy, key, label } = this.props.target;
    const { effect, expiry } = this.state;
    const limits = effect === 'limits' ? changedLimits(this.limits, field) : undefined;
    const expiresIn = expiry === 'custom' ? field('expiry').trim() : expiry || undefined;
    const [note, layer] = [field('note').trim() || undefined, this.layer || undefined];
    /** @type {Override} */
    const override = await call('../v1/overrides/set', { policy, key, [effect]: limits ?? true, expires_in: expiresIn, note, layer })
      .catch((/** @type {Error} */ error) => {
        // The API names fields as they are in the request, and the form by their labels.
        error.message = error.message
          .replace(/limits\[(\d+)\]\.(\w+):/g, (_, i, part) => `the ${part} of ${limits?.[i].name}:`)
          .replace('expires_in:', 'the duration:')
          .replace(/^note:/, 'the note:');
        throw error;
      });
    overriddenKeys.set(override.fingerprint, label);
    await reload();
    const lasts = override.expires_in_ms ? `for ${duration(override.expires_in_ms)}` : 'until it is removed';
    const replaced = override.replaced?.map(effectOf).join(' and ');
    announce(`The override is set ${lasts}.${replaced ? ` It replaced: ${replaced}.` : ''}`);
    return override.warnings;
  };

  render() {
    const { target } = this.props;
    const { effect, expiry } = this.state;
    /** @param {Event} event */
    const pickExpiry = (event) => this.setState({ expiry: valueOf(event) });
    return html`
      <${FormDialog} heading="Override this key's limits" verb=${effect === 'blocked' ? 'Block key' : 'Set override'}
        danger=${effect === 'blocked'} onConfirm=${this.save}>
        <${Watch} feed=${overrides} />
        ${isInline(target.policy) && html`<${Watch} feed=${inlinePolicies} />`}
        <${Subject} target=${target} overrides=${overridesOf(target)} />
        <${Choice} label="Effect" options=${effects} value=${effect}
          onPick=${(/** @type {keyof typeof effects} */ effect) => this.setState({ effect })} />
        <fieldset class="stack" hidden=${effect !== 'limits'} disabled=${effect !== 'limits'}>
          ${this.limits.map((limit) => html`<${LimitFields} key=${limit.name} limit=${limit} />`)}
          ${this.limits.length === 0 && html`<p>This policy's limits are not known yet. You can still exempt or block the key.</p>`}
          <p class="note">A limit whose fields are all empty is as in ${this.layer ? 'the override beneath, or else ' : ''}the configuration. An empty burst is kept, unless the rate is lowered or exceeds it.</p>
        </fieldset>
        ${effect === 'unlimited' && html`<p>The policy will admit every request of this key without counting it.</p>`}
        ${effect === 'blocked' && html`<p>The policy will deny every request of this key.</p>`}
        ${policyNamed(target.policy)?.key?.join() === 'global' && html`
          <${Notice} tone="warning">All clients share this policy's key, so this affects every one of them.<//>`}
        <div class="fields">
          <${Field} label="Expires">
            <select onChange=${pickExpiry}>
              ${expiries.map(([value, text]) => html`<option value=${value} selected=${value === expiry}>${text}</option>`)}
            </select>
          <//>
          ${expiry === 'custom' && html`
            <${Field} label="Duration"><input name="expiry" required pattern=".*\\S.*" placeholder="90m" ...${verbatim} /><//>`}
        </div>
        ${expiry !== '' && html`
          <label class="check">
            <input type="checkbox" checked=${this.layer} onChange=${() => this.setState({ layer: !this.layer })} />
            <span>Keep the key's override beneath this one</span>
          </label>`}
        <${Field} label="Note" hint="optional"><input name="note" maxlength="200" placeholder="Why, or a ticket" autocomplete="off" /><//>
        <p class="note">${this.layer
          ? 'It applies on all nodes, and replaces only an earlier one on top. When it expires, what is beneath it applies again.'
          : 'It applies on all nodes, and replaces the whole of any override that the key has.'}</p>
      <//>`;
  }
}

/** @param {{target: Target}} props */
export const KeyActions = ({ target }) => html`
  <div class="buttons">
    <button class="small" aria-label="Reset ${target.label} in ${target.policy}" onClick=${() => confirmReset(target)}>Reset</button>
    <button class="small" aria-label="Override ${target.label} in ${target.policy}"
      onClick=${() => openDialog(html`<${OverrideDialog} target=${target} />`)}>Override</button>
  </div>`;
