// A list of top keys, with the actions on each.
/** @import { Target, Top, TopKey } from '../../types.js' */
import { activity, describeLabel, period, selectTarget } from '../core/data.js';
import { Component, createRef, html } from '../core/dom.js';
import { ago, clock, count, exact, someOf } from '../core/format.js';
import { KeyActions } from './actions.js';
import { Badge, Empty, Key, Meter } from './widgets.js';

// Nodes remember about an hour, so a first denial this old may not be the first.
const historyMillis = 55 * 60_000;

/** @param {TopKey} row */
const idOf = (row) => JSON.stringify([row.policy, row.fingerprint, row.shadow]);

/** @param {TopKey} row Returns the policy in which its key is looked up, reset or overridden. */
export const policyOf = (row) => (row.inline_name ? `inline:${row.inline_name}` : row.policy);

/** @type {(row: TopKey) => Target} */
const targetOf = (row) => ({
  policy: policyOf(row),
  key: row.fingerprint,
  label: row.key ? row.key + (row.key_truncated ? '…' : '') : row.fingerprint,
});

/** @param {Target} target Shows a key's counters in the Keys view. */
export function lookUp(target) {
  selectTarget(target);
  location.hash = '#/keys';
  // By the next task, the Keys view has been drawn.
  setTimeout(() => document.getElementById('lookup')?.focus());
}

/** @param {{row: TopKey}} props */
function Since({ row }) {
  if (!row.first_denied || !row.last_denied) return null;
  const [first, last] = [Date.parse(row.first_denied), Date.parse(row.last_denied)];
  const now = activity.data?.now ?? last;
  return html`
    <time datetime=${row.first_denied}>${clock(first)}</time>${now - first > historyMillis && ' or before'}
    <small>${now - last < 10_000 ? 'ongoing' : `last: ${ago(last, now)}`}</small>`;
}

/** @param {{row: TopKey, denied: boolean, most: number}} props */
function Row({ row, denied, most }) {
  const target = targetOf(row);
  const ofPolicy = !describeLabel(target.policy);
  const key = html`<${Key} text=${target.label} />`;
  return html`
    <tr>
      <th scope="row" class="lead">${ofPolicy ? html`<button class="link" onClick=${() => lookUp(target)}>${key}</button>` : key}</th>
      <td data-label=${denied ? 'Denied by' : 'Policy'}>
        ${target.policy} ${row.shadow && html`<${Badge} tone="shadow">Shadow<//>`} ${row.blocked && html`<${Badge} tone="critical">Blocked<//>`}
        ${row.limit && row.limit !== row.policy && html`<small>${row.limit}</small>`}
      </td>
      <td class="number" data-label=${denied ? 'Denials' : 'Checks'}>
        <span title=${row.error ? `Between ${exact(row.count)} and ${exact(row.count + row.error)}` : undefined}>
          ${row.error > 0 && '≥ '}${count(row.count)}
        </span>
        <${Meter} share=${row.count / most} kind=${row.shadow ? 'shadow' : denied ? 'denied' : 'admitted'} />
      </td>
      ${denied && html`<td data-label="Since"><${Since} row=${row} /></td>`}
      <td class="actions">${ofPolicy && html`<${KeyActions} target=${target} />`}</td>
    </tr>`;
}

/**
 * TopTable keeps its rows in place while the user points at it, moves through it by keyboard
 * or has a dialog open, so that an action never lands on another key. The counts go on.
 * @extends {Component<{top: Top, list: 'denied' | 'busiest'}>}
 */
export class TopTable extends Component {
  table = createRef();
  /** @type {TopKey[]} */
  rows = [];

  held() {
    const table = this.table.current;
    const pointed = matchMedia('(hover: hover)').matches && table?.matches(':hover');
    return Boolean(pointed || table?.querySelector(':focus-visible') || (table && document.querySelector('dialog')));
  }

  render() {
    const { top, list } = this.props;
    const { keys } = top[list];
    const denied = list === 'denied';
    const held = this.held();
    const fresh = new Map(keys.map((row) => [idOf(row), row]));
    this.rows = held ? this.rows.map((row) => fresh.get(idOf(row)) ?? row) : keys;
    const most = Math.max(...this.rows.map((row) => row.count));
    if (top.nodes === 0) return html`<${Empty} heading="No node counts top keys">${missingText(top)}<//>`;
    return html`
      ${this.rows.length === 0
        ? html`<${Empty} heading=${denied ? 'Nobody was denied' : 'No checks'}>No key was ${denied ? 'denied' : 'checked'} in ${period()}.<//>`
        : html`
          <table class="rows top" ref=${this.table}>
            <thead>
              <tr>
                <th class="lead">Key</th>
                <th class="by">${denied ? 'Denied by' : 'Policy'}</th>
                <th class="number">${denied ? 'Denials' : 'Checks'}</th>
                ${denied && html`<th class="since">Since</th>`}
                <th class="actions"><span class="unseen">Actions</span>${held && html`<span aria-hidden="true">Order paused</span>`}</th>
              </tr>
            </thead>
            <tbody>${this.rows.map((row) => html`<${Row} key=${idOf(row)} row=${row} denied=${denied} most=${most} />`)}</tbody>
          </table>`}
      ${top.missing.length > 0 && html`<p class="note stale">${missingText(top)}</p>`}`;
  }
}

const reasons = { unreachable: 'unreachable', unsupported: 'starting, or embedded', disabled: 'top.enabled is false' };

/** @param {Top} top */
function missingText({ missing }) {
  const named = missing.map(({ node, reason }) => `${node} (${reasons[reason] ?? reason})`);
  return `Not counted: ${someOf(named)}.`;
}
