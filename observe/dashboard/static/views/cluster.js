/** @import { DemoNode, Member, Report } from '../../types.js' */
import { call } from '../core/api.js';
import { activity, demo, may } from '../core/data.js';
import { Component, html } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { ago, clock, count, duration, none, percent, plural, sentence, short } from '../core/format.js';
import { sum } from '../core/series.js';
import { Loaded } from '../parts/access.js';
import { announce } from '../parts/dialog.js';
import { countUp, Problems } from '../parts/health.js';
import { Icon } from '../parts/icon.js';
import { Badge, Card, Empty, Meter, Paged } from '../parts/widgets.js';

const states = {
  active: ['ok', 'Active'],
  joining: ['info', 'Joining'],
  leaving: ['warning', 'Leaving'],
  down: ['critical', 'Down'],
};

/** @extends {Component<{node: DemoNode}, {busy?: boolean}>} */
class DemoSwitch extends Component {
  toggle = async () => {
    if (this.state.busy) return;
    const { name, running } = this.props.node;
    this.setState({ busy: true });
    try {
      await call(`api/demo/${encodeURIComponent(name)}/${running ? 'kill' : 'restart'}`, {});
      announce(`${name} was ${running ? 'killed' : 'restarted'}.`);
    } catch (error) {
      announce(sentence(/** @type {Error} */ (error).message), 'critical');
    }
    await Promise.all([demo.refresh(), activity.refresh()]);
    this.setState({ busy: false });
  };

  render() {
    const { name, running, killable } = this.props.node;
    const verb = running ? 'Kill' : 'Restart';
    return html`
      <li class=${running ? 'ok' : 'critical'}>
        <i /><b>${name}</b>
        ${running && !killable
          ? html`<span class="note">stays up</span>`
          : html`<button class="small" aria-label="${verb} ${name}" aria-disabled=${Boolean(this.state.busy)} onClick=${this.toggle}>${verb}</button>`}
      </li>`;
  }
}

function Demo() {
  /** @param {{nodes: DemoNode[]}} data */
  const show = ({ nodes }) => html`<ul class="demo">${nodes.map((node) => html`<${DemoSwitch} key=${node.name} node=${node} />`)}</ul>`;
  return html`
    <${Card} id="demo" heading="Demo" note="Kill a node and watch the others take over its keys."
      tools=${html`<${Loaded} feed=${demo} show=${show} />`}>
      <${Watch} feed=${demo} />
    <//>`;
}

/** @param {Member} member Returns the share of all keys that others have taken over from it. */
const takenFrom = (member) => sum(Object.values(member.served_by ?? {}));

/** @param {{member: Member}} props Who serves the keys of a member that is down. */
function Takeover({ member }) {
  const named = 3;
  const takers = Object.entries(member.served_by ?? {}).sort(([a, x], [b, y]) => y - x || a.localeCompare(b));
  const others = takers.slice(named);
  const waiting = member.owned - takenFrom(member);
  return html`
    ${takers.slice(0, named).map(([id, share]) => html`<small>${percent(share)} served by <bdi>${id}</bdi></small>`)}
    ${others.length > 0 && html`<small>${percent(sum(others.map(([, share]) => share)))} served by ${plural(others.length, 'other')}</small>`}
    ${waiting > 1e-6 && html`<small>${percent(waiting)} without a reported takeover</small>`}`;
}

/** @param {{member: Member, report: Report, most: number}} props */
function MemberRow({ member, report, most }) {
  const [tone, state] = states[member.state] ?? ['info', member.state];
  const taken = sum(report.members.map((other) => other.served_by?.[member.id] ?? 0));
  const pending = member.pending_in + member.pending_out;
  /** @param {string} text */
  const reported = (text) => (member.reporting ? text : none);
  return html`
    <tr>
      <th scope="row" class="lead">
        <bdi>${member.id}</bdi> ${member.id === report.self && html`<${Badge}>This node<//>`}
        <small>${[member.address, member.role, member.version].filter(Boolean).join(' · ')}</small>
        ${member.listeners && html`<small>Also serves ${member.listeners.join(' and ')}</small>`}
      </th>
      <td data-label="State">
        <${Badge} tone=${tone}>${state}<//>
        ${!member.reporting && member.state !== 'down' && html`<small>not reporting</small>`}
      </td>
      <td data-label="Zone">${member.zone || none}</td>
      <td class="number" data-label="Ownership">
        ${percent(member.owned)}
        ${member.state === 'down' ? html`<${Takeover} member=${member} />` : html`<${Meter} share=${most && member.owned / most} />`}
        ${taken > 0 && html`<small>and ${percent(taken)} taken over</small>`}
      </td>
      <td class="number" data-label="Keys">${reported(count(member.keys))}</td>
      <td class="number" data-label="Checks/s">${reported(short(member.checks_per_second))}</td>
      <td class="number" data-label="Handoffs">
        ${reported(`${count(member.handoffs_in)} in, ${count(member.handoffs_out)} out`)}
        ${member.reporting && pending > 0 && html`<small>pending: ${count(member.pending_in)} in, ${count(member.pending_out)} out</small>`}
      </td>
      <td class="number" data-label="Uptime">${reported(duration(report.now - member.started))}</td>
    </tr>`;
}

/** @param {{report: Report}} props */
function Members({ report }) {
  // Members that need attention come first, so that a long list does not hide them.
  const members = report.members.toSorted((a, b) =>
    Number(a.state === 'active') - Number(b.state === 'active') || a.id.localeCompare(b.id, 'en', { numeric: true }));
  const most = Math.max(...members.map((member) => member.owned));
  /** @param {Member[]} shown */
  const show = (shown) => html`
    <table class="rows members">
      <thead>
        <tr>
          <th class="lead">Node</th><th>State</th><th class="zone">Zone</th>
          <th class="number ownership">Ownership</th><th class="number">Keys</th><th class="number">Checks/s</th>
          <th class="number handoffs">Handoffs</th><th class="number">Uptime</th>
        </tr>
      </thead>
      <tbody>${shown.map((member) => html`<${MemberRow} key=${member.id} member=${member} report=${report} most=${most} />`)}</tbody>
    </table>`;
  return html`
    <${Card} id="members" heading="Members" note="${countUp(members)} of ${members.length} up. The keys are divided into 4,093 partitions, and a handoff moves one. Checks/s covers the last 4 seconds.">
      <${Paged} items=${members} size=${12} show=${show} />
    <//>`;
}

/** @param {{members: Member[]}} props */
function Zones({ members }) {
  const zones = [...new Set(members.map((member) => member.zone))].sort();
  return html`
    <${Card} id="zones" heading="Ownership by zone">
      <ul class="bars">
        ${zones.map((zone) => {
          const inZone = members.filter((member) => member.zone === zone);
          const taken = sum(inZone.map(takenFrom));
          return html`
            <li key=${zone}>
              <span class="name">${zone || 'No zone'}</span>
              <b>${percent(sum(inZone.map((member) => member.owned)))}</b>
              <span class="meter shares" aria-hidden="true">
                ${inZone.map(({ id, owned, state }) => html`
                  <i class=${state === 'down' ? 'denied' : 'admitted'} title="${id}: ${percent(owned)}" style=${{ width: `${owned * 100}%` }} />`)}
              </span>
              <span class="note">${countUp(inZone)} of ${plural(inZone.length, 'node')} up${taken > 0 && ` · ${percent(taken)} taken over by other nodes`}</span>
            </li>`;
        })}
      </ul>
    <//>`;
}

/** @param {{report: Report}} props */
function Events({ report: { events, now } }) {
  /** @param {Report['events']} shown */
  const show = (shown) => html`
    <ol class="events">
      ${shown.map(({ time, severity, message }) => html`
        <li class=${severity}>
          <${Icon} name=${severity} />
          <p>${severity !== 'info' && html`<span class="unseen">${severity}: </span>`}${message}</p>
          <time class="note" datetime=${new Date(time).toISOString()}>${ago(time, now)} · ${clock(time)}</time>
        </li>`)}
    </ol>`;
  return html`
    <${Card} id="events" heading="Recent events">
      ${events.length > 0
        ? html`<${Paged} items=${events} size=${10} show=${show} />`
        : html`<${Empty} heading="No events">Nodes that join, leave or fail appear here.<//>`}
    <//>`;
}

/** @param {{report: Report}} props */
export const Cluster = ({ report }) => html`
  ${report.demo && may('operate') && html`<${Demo} />`}
  <${Problems} report=${report} />
  <${Members} report=${report} />
  <div class="columns ragged">
    <${Events} report=${report} />
    <${Zones} members=${report.members} />
  </div>`;
