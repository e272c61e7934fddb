// The dialogs that change a key: reset it, override its limits, or remove its override.
/** @import { Change, Limit, Override, Target } from '../../types.js' */
import { call } from '../core/api.js';
import { findings, inlinePolicies, isInline, may, overriddenKeys, overrides, policyNamed } from '../core/data.js';
import { Component, html, valueOf } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { currencyOf, duration, exact, isMoney, limitText, money, rateOf } from '../core/format.js';
import { announce, FormDialog, openDialog } from './dialog.js';
import { Choice, Field, Key, Notice, verbatim } from './widgets.js';

/** @param {Change} change Returns a text such as "+500, burst 40". */
function changeText({ rate, burst, unit }) {
  const currency = unit ? ` ${unit.toUpperCase()}` : '';
  return [rate && rate + currency, burst && `burst ${burst}${currency}`].filter(Boolean).join(', ');
}

/** @param {Pick<Override, 'policy' | 'blocked' | 'unlimited' | 'limits' | 'changes'>} override */
export function effectOf({ policy, blocked, unlimited, limits = [], changes = [] }) {
  if (blocked) return 'Blocked';
  if (unlimited) return 'Unlimited';
  /** @type {(name: string | undefined, text: string) => string} */
  const named = (name, text) => (name && name !== policy ? `${name}: ${text}` : text);
  return [...limits.map((l) => named(l.name, limitText(l))), ...changes.map((/** @type {Change} */ c) => named(c.name, changeText(c)))].join('; ');
}

/** @param {Override} override */
export const expiryOf = ({ expires_in_ms: left }) => (left ? `Expires in ${duration(left)}` : 'Never expires');

/** @param {Target} target Returns its layers and its override, if this page can tell which those are. */
const overridesOf = (target) => overrides.data?.overrides.filter(({ policy, fingerprint, key }) =>
  policy === target.policy && [fingerprint, key, overriddenKeys.get(fingerprint)].includes(target.key)) ?? [];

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
  const billed = may('manage') ? billedLimits(target) : [];
  openDialog(html`
    <${FormDialog} heading="Reset this key?" verb="Reset key" danger onConfirm=${reset}>
      <${Subject} target=${target} />
      <p>This clears its counters, ends its bans and pause, and cannot be undone. Durable or billed usage stays${billed.length > 0 && ' unless you choose its limit'}. An override stays in force.</p>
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
      <p>${removed.length > 1 && 'This also removes all that are on top of it. '}${layer ? 'What is beneath it will apply again.' : 'The configured limits will apply again.'}</p>
    <//>`);
}

/**
 * @param {{override: Override, among: Override[], label: string}} props `among` is a list with the override, which
 *   has the newest layer of each key first. `label` is that of its key.
 */
export function RemoveOverride({ override, among, label }) {
  const { policy, fingerprint, layer } = override;
  if (!may('support')) return null;
  // The node would remove the newest layer in place of this one.
  const isCovered = layer && among.find((other) => other.policy === policy && other.fingerprint === fingerprint) !== override;
  if (isCovered) return html`<small class="muted">Beneath a newer one</small>`;
  return html`
    <button class="small" aria-label="Remove the ${layer ? 'top ' : ''}override of ${label} in ${policy}"
      onClick=${() => confirmRemoval(override, label)}>Remove</button>`;
}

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
          ? html`<${Field} label="Slots"><input name="count ${name}" pattern="\\s*\\+?\\d+\\s*" placeholder=${limit.count} ...${verbatim} /><//>`
          : html`<${Field} label="Rate" hint=${currencyOf(limit)}><input name="rate ${name}" placeholder=${rateOf(limit)} ...${verbatim} /><//>`}
        ${algorithm?.endsWith('_bucket') && html`
          <${Field} label="Burst" hint=${isMoney(limit) ? `${currencyOf(limit)}, optional` : 'optional'}><input name="burst ${name}" type="number" min="0" step=${isMoney(limit) ? 'any' : 1} /><//>`}
      </div>
    </fieldset>`;
}

/**
 * changedLimits returns the limits for which the form has a value.
 * @type {(limits: Limit[], field: (name: string) => string) => {name?: string, rate?: string}[]}
 */
function changedLimits(limits, field) {
  const changed = limits.flatMap(/** @returns {object[]} */ (limit) => {
    const { name } = limit;
    const [rate, count, burst] = ['rate', 'count', 'burst'].map((part) => field(`${part} ${name}`).trim());
    if (count.startsWith('+')) return [{ name, rate: count }];
    if (count) return [{ name, count: Number(count) }];
    if (!rate && !burst) return [];
    return [{ name, rate: rate || undefined, burst: burst ? Number(burst) : undefined }];
  });
  if (changed.length === 0) throw new Error('Enter a new value for at least one limit.');
  return changed;
}

/** randomID is like crypto.randomUUID, which a page without TLS lacks. */
const randomID = () => [...crypto.getRandomValues(new Uint32Array(4))].map((n) => n.toString(36)).join('-');

/** @extends {Component<{target: Target}, {effect: keyof typeof effects, expiry: string, keeps: boolean}>} */
class OverrideDialog extends Component {
  state = { effect: /** @type {keyof typeof effects} */ ('limits'), expiry: '1h', keeps: true };

  /** Raises add up, so one that is sent again after a lost answer must be known as a repeat. */
  raiseID = randomID();

  /** An override that expires goes on top of the key's others, unless the user chooses otherwise. */
  get layer() {
    return this.state.expiry !== '' && this.state.keeps;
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
    const note = field('note').trim() || undefined;
    const layer = expiresIn ? this.layer : undefined;
    const id = limits?.some(({ rate }) => rate?.startsWith('+')) ? this.raiseID : undefined;
    /** @type {Override} */
    const override = await call('../v1/overrides/set', { policy, key, [effect]: limits ?? true, expires_in: expiresIn, note, layer, id })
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
          <p class="note">Write +500 to add that much to whatever the key has, in any tier. A limit whose fields are all empty is as in ${this.layer ? 'the overrides beneath, or else ' : ''}the configuration. An empty rate is kept. So is an empty burst, unless a new rate is lower or exceeds it.</p>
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
            <input type="checkbox" checked=${this.layer} onChange=${() => this.setState({ keeps: !this.layer })} />
            <span>Keep the key's overrides beneath this one</span>
          </label>`}
        <${Field} label="Note" hint="optional"><input name="note" maxlength="200" placeholder="Why, or a ticket" autocomplete="off" /><//>
        <p class="note">It applies on all nodes. ${this.layer
          ? 'When it expires, what is beneath it applies again.'
          : `It replaces all overrides that the key has${expiry === '' && effect === 'limits' ? ', unless it adds to a limit or sets only a burst' : ''}.`}</p>
      <//>`;
  }
}

/** @param {{target: Target}} props */
export const KeyActions = ({ target }) => may('support') && html`
  <div class="buttons">
    <button class="small" aria-label="Reset ${target.label} in ${target.policy}" onClick=${() => confirmReset(target)}>Reset</button>
    <button class="small" aria-label="Override ${target.label} in ${target.policy}"
      onClick=${() => openDialog(html`<${OverrideDialog} target=${target} />`)}>Override</button>
  </div>`;
