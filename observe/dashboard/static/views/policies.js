/** @import { Limit, Match, Policy, PolicyUse, Report, Series } from '../../types.js' */
import { describeLabel, inlineActivity, inlinePolicies, isInline, may, period, policies, selectPolicy, selectShown, selectUsage, traffic } from '../core/data.js';
import { Component, html, valueOf } from '../core/dom.js';
import { Watch } from '../core/feed.js';
import { count, currencyOf, inDays, isMoney, limitText, percent, plural, price, startText } from '../core/format.js';
import { firstStep, peak, resample, totals } from '../core/series.js';
import { durableLimits } from '../core/usage.js';
import { Loaded } from '../parts/access.js';
import { Badge, Card, Empty, Paged, verbatim } from '../parts/widgets.js';
import { TryRequest } from './try.js';

/** @param {Match} match Returns one phrase for each condition. */
function conditions(match) {
  /** @param {(string | undefined)[]} values */
  const anyOf = (...values) => values.filter(Boolean).join(', ');
  const fields = /** @type {const} */ (['header', 'query', 'attribute']).flatMap((kind) => [
    ...(match[kind] ?? []).map(({ name, value }) => `${kind} ${name}${value === undefined ? '' : ` = ${value}`}`),
    ...(match[`${kind}_regex`] ?? []).map(({ name, regex }) => `${kind} ${name} ~ ${regex}`),
  ]);
  return [
    anyOf(...(match.method ?? [])),
    anyOf(match.host, ...(match.hosts ?? [])),
    anyOf(match.path, ...(match.paths ?? [])),
    match.path_regex && `path ~ ${match.path_regex}`,
    match.cidrs?.length && `from ${anyOf(...match.cidrs)}`,
    ...fields,
  ].filter(Boolean);
}

/**
 * Sparkline draws a policy's checks as bars, with the denied part on top.
 * @param {{series: Series, first: number}} props
 */
function Sparkline({ series, first }) {
  const [admitted, shadow, denied] = [series.admitted, series.shadow_denied, series.denied].map((values) =>
    resample(values.slice(first), 40).map(({ value }) => value ?? 0));
  const all = admitted.map((n, i) => n + denied[i]);
  const passed = admitted.map((n, i) => n - shadow[i]);
  const top = peak(all) || 1;
  /** @type {(from: number[], to: number[]) => string} */
  const bars = (from, to) => to.map((n, i) => `M${i + 0.5} ${1 - (from[i] ?? 0) / top}V${1 - n / top}`).join('');
  return html`
    <svg class="sparkline" viewBox="0 0 ${all.length} 1" preserveAspectRatio="none" aria-hidden="true">
      <path class="admitted" d=${bars([], passed)} />
      <path class="shadow" d=${bars(passed, admitted)} />
      <path class="denied" d=${bars(admitted, all)} />
    </svg>`;
}

/** @param {{use?: PolicyUse, first: number}} props */
function Use({ use, first }) {
  const { checks, denied, shadowDenied, errors } = use?.series ? totals(use.series) : { checks: 0, denied: 0, shadowDenied: 0, errors: 0 };
  if (!use?.series || checks === 0) return html`<p class="note use">No checks in ${period()}.</p>`;
  /** @type {(label: string, n: number) => unknown} */
  const figure = (label, n) => html`<div><dt>${label}</dt><dd>${count(n)} <small>${percent(n / checks)}</small></dd></div>`;
  return html`
    <div class="use">
      <dl class="figures">
        <div><dt>Checks</dt><dd>${count(checks)}</dd></div>
        ${(!use.shadow || denied > 0) && figure('Denied', denied)}
        ${(use.shadow || shadowDenied > 0) && figure('Would deny', shadowDenied)}
        ${errors > 0 && figure('Errors', errors)}
      </dl>
      <${Sparkline} series=${use.series} first=${first} />
    </div>`;
}

/**
 * priceList prefers a price as it was written, because `costs` has it rounded up to a millionth.
 * @type {(prices: {costs: Record<string, string>, exact?: Record<string, string>}, currency: string) => string}
 */
const priceList = ({ costs, exact }, currency) =>
  Object.entries({ ...costs, ...exact }).map(([name, written]) => `${name} ${price(written, currency)}`).join(', ');

/** @param {{prices: NonNullable<Policy['prices']>, currency: string}} props */
const Prices = ({ prices: { by, per, default: fallback, sets }, currency }) => html`
  <details>
    <summary>${plural(sets.length, 'set')}${by && html` <span class="muted">by</span> <code>${by}</code>`} <span class="muted">per ${plural(per || 1, 'unit')}</span></summary>
    ${sets.map((set) => html`
      <div><b>${set.name}</b>${set.name === fallback && ' (default)'}: ${priceList(set, currency)}</div>
      ${set.above?.map((step) => html`<p class="note">Above ${plural(step.input_tokens, 'input token')}: ${priceList(step, currency)}</p>`)}`)}
  </details>`;

/** @param {NonNullable<Policy['cooldown']>} cooldown */
function cooldownText({ for: first, then = [], forget_after: quiet, covers }) {
  const notes = [quiet && `starts over after ${quiet}`, covers && `covers ${conditions(covers).join(' ') || 'every request'}`].filter(Boolean);
  return `cooldown of ${[first, ...then].join(', then ')}${notes.length > 0 ? ` (${notes.join('; ')})` : ''}`;
}

/** @param {{policy: Policy, limit: Limit, denied?: number}} props */
function LimitLine({ policy, limit, denied }) {
  const notes = [
    limit.algorithm?.replace('_', ' '),
    startText(limit),
    limit.spill_to && `then uses ${limit.spill_to}`,
    limit.notify_at && `notifies at ${limit.notify_at.join(', ')}`,
    denied && `${count(denied)} ${policy.shadow ? 'would be denied' : 'denied'}`,
  ];
  return html`
    <div>
      ${limit.name && limit.name !== policy.name && `${limit.name}: `}<b>${limitText(limit)}</b>
      <span class="muted"> ${notes.filter(Boolean).join(' · ')}</span>
    </div>`;
}

/** @param {{policy: Policy, tiers: NonNullable<Policy['tiers']>}} props */
const Tiers = ({ policy, tiers: { by, sets } }) => html`
  <details open=${sets.length <= 5}>
    <summary>${plural(sets.length, 'tier')} by <code>${by}</code></summary>
    <dl class="facts tiers">
      ${sets.map(({ name, unlimited, limits = [] }) => html`
        <dt>${name}</dt>
        <dd>
          ${unlimited ? html`<b>Unlimited</b>` : limits.map((limit) => html`<${LimitLine} policy=${policy} limit=${limit} />`)}
          ${!unlimited && limits.length < policy.limits.length && html`<small>Other limits as above</small>`}
        </dd>`)}
    </dl>
  </details>`;

/** @param {{policy: Policy, use?: PolicyUse}} props */
function Rules({ policy, use }) {
  const match = conditions(policy.match ?? {});
  /** @param {string} [name] */
  const denials = (name) => use?.limits.find((l) => l.name === name)?.denied;
  const unconditional = isInline(policy.name) ? 'Where the application declares it' : 'Every request';
  const extras = [
    policy.cooldown && cooldownText(policy.cooldown),
    policy.exempt?.length && plural(policy.exempt.length, 'exemption'),
    policy.overrides && plural(policy.overrides, 'override'),
    policy.store_keys && 'stores keys',
    policy.keep_usage && `keeps usage for ${inDays(policy.keep_usage)}`,
  ].filter(Boolean);
  return html`
    <dl class="facts">
      <dt>Matches</dt>
      <dd>${match.length > 0 ? match.map((text) => html`<code>${text}</code> `) : unconditional}</dd>
      <dt>Key</dt>
      <dd>${policy.key?.map((part) => html`<code>${part}</code> `) ?? 'Given by the caller'}</dd>
      <dt>${policy.limits.length === 1 ? 'Limit' : 'Limits'}</dt>
      <dd>${policy.limits.map((limit) => html`<${LimitLine} policy=${policy} limit=${limit} denied=${denials(limit.name)} />`)}</dd>
      ${policy.tiers && html`<dt>Tiers</dt><dd><${Tiers} policy=${policy} tiers=${policy.tiers} /></dd>`}
      ${policy.prices && html`<dt>Prices</dt><dd><${Prices} prices=${policy.prices} currency=${currencyOf(policy.limits.find(isMoney))} /></dd>`}
      ${extras.length > 0 && html`<dt>Also</dt><dd>${extras.join(', ')}</dd>`}
    </dl>`;
}

/** @param {string} name That of a policy whose rules this node does not have. */
const describeUnknown = (name) => (isInline(name) ? 'A one-line limit.' : "Not in this node's configuration.");

/** @typedef {{name: string, policy?: Policy, wasUsed?: boolean}} Entry */

/** @param {Entry & {use?: PolicyUse, isLoaded: boolean, first: number}} props */
const PolicyEntry = ({ name, policy, wasUsed, use, isLoaded, first }) => html`
  <li class="policy">
    <div class="policy-head">
      <h3>${name}</h3>
      ${policy?.shadow && html`<${Badge} tone="shadow">Shadow<//>`}
      ${may('read') && policy && durableLimits(policy).length > 0 && html`
        <a href="#/usage" aria-label="Usage of ${name}" onClick=${() => selectUsage({ policy: name })}>Usage</a>`}
      ${may('read') && (policy || isInline(name) || describeLabel(name)) && html`
        <a href="#/keys" aria-label="Top keys of ${name}" onClick=${() => selectPolicy(name)}>Top keys</a>`}
    </div>
    ${policy
      ? html`<${Rules} policy=${policy} use=${use} />`
      : html`<p class="note">${describeLabel(name) || describeUnknown(name)}</p>`}
    ${isInline(name) && !wasUsed
      ? html`<p class="note use">No checks under this name in ${period()}. The row inline counts those of all names.</p>`
      : isLoaded && html`<${Use} use=${use} first=${first} />`}
  </li>`;

/**
 * Entries shows a page of the list, and loads the traffic of only those.
 * @extends {Component<{entries: Entry[], first: number}>}
 */
class Entries extends Component {
  componentDidMount() {
    this.componentDidUpdate();
  }

  componentDidUpdate() {
    selectShown(this.props.entries.map(({ name }) => name));
  }

  render() {
    const { entries, first } = this.props;
    const uses = traffic.data ?? new Map();
    return html`
      <${Watch} feed=${traffic} />
      <ul>
        ${entries.map((entry) => html`
          <${PolicyEntry} key=${entry.name} ...${entry} use=${uses.get(entry.name)} isLoaded=${uses.has(entry.name)} first=${first} />`)}
      </ul>`;
  }
}

/** @extends {Component<{report: Report}, {filter: string}>} */
export class Policies extends Component {
  state = { filter: '' };

  /** @param {{policies: Policy[]}} configured */
  list = (configured) => {
    const { report } = this.props;
    /** @type {Map<string, Entry>} */
    const entries = new Map(configured.policies.map((policy) => [policy.name, { name: policy.name, policy }]));
    for (const { name } of report.policies) entries.set(name, { ...entries.get(name), name, wasUsed: true });
    // Callers can make up these names, so they come last and push no other policy off the page.
    for (const { name } of inlineActivity.data?.policies ?? []) entries.set(name, { name, wasUsed: true });
    for (const policy of inlinePolicies.data?.policies ?? []) entries.set(policy.name, { ...entries.get(policy.name), name: policy.name, policy });
    const filter = this.state.filter.trim().toLowerCase();
    const found = [...entries.values()].filter(({ name, policy }) =>
      [name, policy?.shadow ? 'shadow' : '', ...conditions(policy?.match ?? {})].join(' ').toLowerCase().includes(filter));
    if (found.length === 0) return html`<${Empty} heading=${filter ? 'No policy matches the filter' : 'No policies'} />`;
    const first = firstStep(report);
    /** @param {Entry[]} shown */
    const show = (shown) => html`<${Entries} entries=${shown} first=${first} />`;
    return html`<${Paged} items=${found} size=${20} show=${show} />`;
  };

  render() {
    const tools = html`
      <input type="search" aria-label="Filter policies" placeholder="Name or path" ...${verbatim}
        onInput=${(/** @type {Event} */ event) => this.setState({ filter: valueOf(event) })} />
      ${may('read') && html`<button class="narrow-only" onClick=${() => document.getElementById('try')?.focus()}>Try a request</button>`}`;
    return html`
      <div class="columns ragged">
        <${Card} id="policies" heading="Use and denials" note="In ${period()}. Shadow policies count, but never deny." tools=${tools}>
          ${may('read') && html`<${Watch} feed=${inlinePolicies} />`}
          ${inlinePolicies.data && html`<${Watch} feed=${inlineActivity} />`}
          <${Loaded} feed=${policies} show=${this.list} />
          ${!may('read') && html`<p class="note foot">The roles read, support and admin also see each one-line limit.</p>`}
          ${inlinePolicies.error && html`<p class="note foot">The list of one-line limits is not up to date.</p>`}
        <//>
        <${TryRequest} />
      </div>`;
  }
}
