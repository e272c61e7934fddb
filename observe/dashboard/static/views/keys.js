/** @import { Override, Top } from '../../types.js' */
import { activity, describeLabel, isInline, may, overriddenKeys, overrides, period, policies, selected, selectPolicy, top } from '../core/data.js';
import { Component, html, valueOf } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { count, dateAndTime } from '../core/format.js';
import { Loaded, Reading } from '../parts/access.js';
import { effectOf, expiryOf, RemoveOverride } from '../parts/actions.js';
import { ForceBadge } from '../parts/force.js';
import { lookUp, TopTable } from '../parts/toptable.js';
import { Badge, Card, Choice, Empty, Key, Paged } from '../parts/widgets.js';
import { Lookup } from './lookup.js';

const lists = { denied: 'Most denied', busiest: 'Busiest' };

/** @extends {Component<{}, {list: keyof typeof lists}>} */
class TopKeys extends Component {
  state = { list: /** @type {keyof typeof lists} */ ('denied') };

  /** @param {Top} data */
  table = (data) => {
    const { list } = this.state;
    const { keys, max_unlisted: unlisted } = data[list];
    const notes = [
      keys.some((row) => row.error > 0) && '≥ marks a count that may be too low.',
      unlisted > 0 && `No other key has more than ${count(unlisted)}.`,
      keys.length > 0 && !data.reveal_keys && 'Keys appear as fingerprints unless top.reveal_keys is set.',
    ].filter(Boolean);
    return html`
      <${TopTable} key=${list + data.window_ms} top=${data} list=${list} />
      ${notes.length > 0 && html`<p class="note foot">${notes.join(' ')}</p>`}`;
  };

  render() {
    const labels = (activity.data?.policies ?? []).map((use) => use.name).filter(describeLabel);
    const names = new Set([...(policies.data?.policies ?? []).map((policy) => policy.name), 'inline', ...labels, selected.policy]);
    names.delete('');
    const tools = may('read') && html`
      <${Choice} label="List" options=${lists} value=${this.state.list}
        onPick=${(/** @type {keyof typeof lists} */ list) => this.setState({ list })} />
      <select aria-label="Top keys of" onChange=${(/** @type {Event} */ event) => selectPolicy(valueOf(event))}>
        <option value="">All policies</option>
        ${[...names].map((name) => html`<option key=${name} value=${name} selected=${name === selected.policy}>${name === 'inline' ? 'Inline limits' : name}</option>`)}
      </select>`;
    return html`
      <${Card} id="top" heading="Top keys" note="Across the cluster, in ${period()}." tools=${tools}>
        <${Reading}>
          <${Watch} feed=${top} />
          <${Loaded} feed=${top} show=${this.table} />
        <//>
      <//>`;
  }
}

/** @param {Override} override Returns its key if this page knows it, or else its fingerprint. */
function labelOf({ fingerprint, key }) {
  if (key) return key;
  const rows = top.data ? [...top.data.denied.keys, ...top.data.busiest.keys] : [];
  return rows.find((row) => row.fingerprint === fingerprint && !row.key_truncated)?.key ?? overriddenKeys.get(fingerprint) ?? fingerprint;
}

/** @param {{override: Override, among: Override[]}} props */
function OverrideEntry({ override, among }) {
  const { policy, fingerprint, network, layer, note, created_at: created } = override;
  const label = labelOf(override);
  const key = html`<${Key} text=${label} />`;
  return html`
    <li>
      <div>
        ${network ? key : html`<button class="link" onClick=${() => lookUp({ policy, key: fingerprint, label })}>${key}</button>`}
        <p><b>${effectOf(override)}</b> in ${policy} ${layer && html`<${Badge} tone="info">On top<//>`} <${ForceBadge} override=${override} /></p>
        ${note && html`<p class="reason"><bdi>${note}</bdi></p>`}
        <p class="note">${network && `Network (${network}) · `}${expiryOf(override)} · Set on ${override.set_on}${created && html`, <time datetime=${created}>${dateAndTime(Date.parse(created))}</time>`}</p>
      </div>
      <${RemoveOverride} override=${override} among=${among} label=${label} />
    </li>`;
}

/** @param {string} policy */
const isSelected = (policy) => (selected.policy === 'inline' ? isInline(policy) : policy === selected.policy);

/** @param {{overrides: Override[]}} data */
function overrideList(data) {
  const listed = data.overrides.filter(({ policy }) => !selected.policy || isSelected(policy));
  if (listed.length === 0) return html`<${Empty} heading="No overrides">${may('support') && 'Override a key to change its limits or block it.'}<//>`;
  /** @param {Override[]} shown */
  const show = (shown) => html`
    <ul class="overrides">${shown.map((o) => html`<${OverrideEntry} key=${[o.policy, o.fingerprint, o.layer, o.created_at].join()} override=${o} among=${listed} />`)}</ul>`;
  return html`<${Paged} items=${listed} size=${10} show=${show} />`;
}

export const Keys = () => html`
  <div class="columns ragged keys">
    <${Lookup} />
    <${TopKeys} />
    <${Card} id="overrides" heading="Overrides" note="Set at run time${selected.policy && `, in ${selected.policy}`}.">
      <${Reading}>
        <${Watch} feed=${overrides} />
        <${Loaded} feed=${overrides} show=${overrideList} />
      <//>
    <//>
  </div>`;
