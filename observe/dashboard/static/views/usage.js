// The Usage view: the choice of a policy, limit and period, and the cards that follow it.
/** @import { Policy } from '../../types.js' */
import { token } from '../core/api.js';
import { Calendar } from '../core/calendar.js';
import { may, policies, selected, selectUsage } from '../core/data.js';
import { Component, html, valueOf } from '../core/dom.js';
import { durableLimits, zoneOf } from '../core/usage.js';
import { Loaded, Reading } from '../parts/access.js';
import { CsvDownload } from '../parts/download.js';
import { Empty, Field, verbatim } from '../parts/widgets.js';
import { KeyHistory } from './keyhistory.js';
import { UsageList } from './usagelist.js';

const periods = { current: 'Current', previous: 'Previous', all: 'All that are kept', date: 'A month or day…' };

/** @param {{label: string, field: string, value: string, options: string[], texts?: Record<string, string>}} props */
const Selector = ({ label, field, value, options, texts }) => html`
  <${Field} label=${label}>
    <select onChange=${(/** @type {Event} */ event) => selectUsage({ [field]: valueOf(event) })}>
      ${options.map((option) => html`<option key=${option} value=${option} selected=${option === value}>${texts?.[option] ?? option}</option>`)}
    </select>
  <//>`;

/** @extends {Component<{durable: Policy[]}, {refreshes: number}>} */
class UsageCards extends Component {
  state = { refreshes: 0 };

  render() {
    const { durable } = this.props;
    const { refreshes } = this.state;
    const chosen = selected.usage;
    // A reload of the configuration can remove the chosen policy or limit.
    const policy = durable.find(({ name }) => name === chosen.policy) ?? durable[0];
    const limits = durableLimits(policy);
    const name = limits.includes(chosen.limit) ? chosen.limit : limits[0];
    const calendar = new Calendar(zoneOf(policy, name));
    const byDate = chosen.period === 'date';
    const query = { policy: policy.name, name, period: byDate ? chosen.date : chosen.period };
    return html`
      <section class="card usage-choice" aria-label="What to show">
        <${Selector} label="Policy" field="policy" value=${policy.name} options=${durable.map(({ name }) => name)} />
        <${Selector} label="Limit" field="limit" value=${name} options=${limits} />
        <${Selector} label="Period" field="period" value=${chosen.period} options=${Object.keys(periods)} texts=${periods} />
        ${byDate && html`
          <${Field} label="Month or day">
            <input placeholder="YYYY-MM" defaultValue=${chosen.date} ...${verbatim}
              onChange=${(/** @type {Event} */ event) => selectUsage({ date: valueOf(event).trim() })} />
          <//>`}
        <button class="refresh" onClick=${() => this.setState({ refreshes: refreshes + 1 })}>Refresh</button>
        <${CsvDownload} query=${query} />
      </section>
      <div class="columns ragged">
        <${KeyHistory} policy=${policy} name=${name} calendar=${calendar} target=${chosen.target} refreshes=${refreshes} />
        <${UsageList} policy=${policy} query=${query} calendar=${calendar} refreshes=${refreshes} />
      </div>`;
  }
}

const noDurableLimits = () => html`
  <${Empty} heading="No policy has a durable limit on this node">
    Usage is recorded for limits that are kept on disk. Set <code>node.data_dir</code>, and give a policy a limit with <code>algorithm: quota</code>.
    For a policy that only other members have, run <code>murmurate usage --policy NAME</code>.
  <//>`;

export function Usage() {
  if (!may('read')) return html`<div class="card"><${Reading} /></div>`;
  const durable = policies.data?.policies.filter((policy) => durableLimits(policy).length > 0) ?? [];
  if (durable.length === 0) return html`<div class="card"><${Loaded} feed=${policies} show=${noDurableLimits} /></div>`;
  // The key keeps an answer or a refusal from outliving the token that it was given to.
  return html`<${UsageCards} key=${token.get()} durable=${durable} />`;
}
