// Trying a request: which policies match it, and what they would decide now.
/** @import { Decision, Explained, Explanation } from '../../types.js' */
/** @import { ApiError } from '../core/api.js' */
import { call, token } from '../core/api.js';
import { may, policyNamed } from '../core/data.js';
import { Component, createRef, html, submitted } from '../core/dom.js';
import { duration, sentence } from '../core/format.js';
import { Failure, Reading } from '../parts/access.js';
import { LimitStates } from '../parts/limits.js';
import { lookUp } from '../parts/toptable.js';
import { Badge, Card, Field, Key, Notice, verbatim } from '../parts/widgets.js';

const methods = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'OPTIONS'];

/**
 * pairs splits each item at its first separator.
 * @type {(items: string[], separator: string, form: string) => Record<string, string>}
 */
function pairs(items, separator, form) {
  const found = new Map();
  for (const item of items.filter((item) => item.trim())) {
    const at = item.indexOf(separator);
    const name = item.slice(0, Math.max(at, 0)).trim();
    if (!name) throw new Error(`Write "${item.trim()}" as ${form}.`);
    if (found.has(name)) throw new Error(`Give "${name}" only once.`);
    found.set(name, item.slice(at + 1).trim());
  }
  return Object.fromEntries(found);
}

/** @param {(name: string) => string} field */
function checkOf(field) {
  const headers = pairs(field('headers').split('\n'), ':', 'Name: value');
  /** @param {string} wanted */
  const header = (wanted) => Object.entries(headers).find(([name]) => name.toLowerCase() === wanted)?.[1];
  return {
    peek: true,
    key: field('key') || undefined,
    attributes: {
      method: field('method'),
      path: field('path').trim() || '/',
      ip: field('ip').trim() || undefined,
      host: header('host'),
      headers,
      cookies: pairs(header('cookie')?.split(';') ?? [], '=', 'name=value'),
      ...pairs(field('attributes').split('\n'), '=', 'name=value'),
    },
  };
}

/** @param {Explanation} policy Whether it matches, but has no key of its own and the check gave none. */
const needsKey = (policy) => Boolean(policy.because?.startsWith('key: is required'));

/**
 * ownDecisions asks each policy that has a key for the request. A check without a key gets no
 * decision if any policy needs one, and a key would replace the keys of all of them.
 * @type {(check: object, explained: Explanation[]) => Promise<Map<string, Decision>>}
 */
async function ownDecisions(check, explained) {
  const names = explained.some(needsKey) ? explained.filter((match) => match.applies && !needsKey(match)).map((match) => match.policy) : [];
  const decisions = await Promise.all(names.map((policy) => call('../v1/check', { ...check, policy })));
  return new Map(names.map((policy, i) => [policy, decisions[i]]));
}

/** @param {{decision: Decision, matched: boolean}} props */
function Verdict({ decision: { allowed, denied_by, retry_after_ms: retry, delay_ms: delay }, matched }) {
  const by = denied_by.join(', ');
  if (!allowed) {
    return html`<${Notice} tone="critical" heading="Would be denied${by && ` by ${by}`}.">${retry > 0 && `It would pass in ${duration(retry)}.`}<//>`;
  }
  const notes = [!matched && 'No policy matches it.', delay > 0 && `It would wait ${duration(delay)}.`, by && `In shadow mode, ${by} would deny it.`];
  return html`<${Notice} tone="ok" heading="Would be admitted.">${notes.filter(Boolean).join(' ')}<//>`;
}

/** @param {{match: Explanation, decision?: Decision, own?: Decision}} props own is the decision of this policy alone. */
function Matched({ match, decision, own }) {
  const { policy, key, key_from: from, tier, rule } = match;
  const limits = own?.limits ?? decision?.limits.filter(({ name }) => name === policy || name.startsWith(`${policy}/`)) ?? [];
  const target = key && { policy, key, label: key, tier: match.unknown_tier ? undefined : tier };
  return html`
    <li class="stack tight">
      <div class="policy-head">
        <h3>${policy}</h3>
        ${policyNamed(policy)?.shadow && html`<${Badge} tone="shadow">Shadow<//>`}
        ${needsKey(match) && html`<${Badge} tone="warning">Needs a key<//>`}
        ${match.covered && html`<${Badge}>Cooldown only<//>`}
        ${match.exempt && html`<${Badge}>Exempt<//>`}
        ${match.unlimited && html`<${Badge}>Unlimited<//>`}
        ${match.blocked && html`<${Badge} tone="critical">Blocked<//>`}
      </div>
      <dl class="facts">
        ${target && html`<dt>Key</dt><dd><button class="link" onClick=${() => lookUp(target)}><${Key} text=${key} /></button></dd>`}
        ${from && html`<dt>From</dt><dd>${from.join(', ')}</dd>`}
        ${tier && html`<dt>Tier</dt><dd>${tier}${match.unknown_tier && ' (not defined)'}</dd>`}
        ${rule && html`<dt>Rule</dt><dd>${rule}</dd>`}
        ${match.price_set && html`<dt>Prices</dt><dd>${match.price_set}</dd>`}
        ${match.anchors && html`<dt>Starts on</dt><dd>${Object.entries(match.anchors).map(([name, day]) => `${name}: day ${day}`).join(', ')}</dd>`}
        ${(match.cost ?? 1) > 1 && html`<dt>Cost</dt><dd>${match.cost}</dd>`}
      </dl>
      ${limits.length > 0 && html`<${LimitStates} limits=${limits} />`}
    </li>`;
}

/** @param {{answer: Explained, own?: Map<string, Decision>}} props */
function Answer({ answer, own }) {
  const explained = answer.explain ?? [];
  const matched = explained.filter((policy) => policy.applies || policy.covered || needsKey(policy));
  const others = explained.filter((policy) => !matched.includes(policy));
  const decision = 'error' in answer ? undefined : answer;
  return html`
    ${decision && html`<${Verdict} decision=${decision} matched=${matched.length > 0} />`}
    ${'error' in answer && (explained.some(needsKey)
      ? html`<${Notice} tone="info" heading="Some matching policies need a key.">They have no key setting, so the application sends one with each check. The other policies are shown one by one.<//>`
      : html`<${Notice} tone="warning" heading="The check is invalid.">${sentence(answer.error.detail ?? '')}<//>`)}
    ${matched.length > 0 && html`<ul class="matches">${matched.map((match) => html`<${Matched} match=${match} decision=${decision} own=${own?.get(match.policy)} />`)}</ul>`}
    ${others.length > 0 && html`
      <details open=${others.length <= 5}>
        <summary>Not matched: ${others.length}</summary>
        <ul class="unmatched">${others.map(({ policy, because }) => html`<li><b>${policy}</b> <span class="muted">${because}</span></li>`)}</ul>
      </details>`}`;
}

/** @extends {Component<{}, {answer?: Explained, own?: Map<string, Decision>, error?: ApiError, askedWith?: string}>} */
export class TryRequest extends Component {
  latest = 0;
  result = createRef();

  /** @param {SubmitEvent} event */
  submit = async (event) => {
    const field = submitted(event);
    const request = ++this.latest;
    const askedWith = token.get();
    let answer, own, error;
    try {
      const check = checkOf(field);
      answer = await call('../v1/check?explain=1', check);
      own = await ownDecisions(check, answer.explain ?? []);
    } catch (thrown) {
      error = /** @type {ApiError} */ (thrown);
    }
    if (request !== this.latest) return;
    this.setState({ answer, own, error, askedWith }, () => this.result.current?.firstElementChild?.scrollIntoView({ block: 'nearest' }));
  };

  render() {
    // An answer or a refusal does not outlive the token that it was given to.
    const { answer, own, error } = this.state.askedWith === token.get() ? this.state : {};
    if (!may('read')) return html`<${Card} id="try" heading="Try a request"><${Reading} /><//>`;
    return html`
      <${Card} id="try" heading="Try a request" note="See which policies match. Nothing is charged.">
        <form class="stack" onSubmit=${this.submit}>
          <div class="fields request-line">
            <${Field} label="Method"><select name="method">${methods.map((method) => html`<option>${method}</option>`)}</select><//>
            <${Field} label="Path or URL"><input name="path" placeholder="/search?q=starling" ...${verbatim} /><//>
          </div>
          <div class="fields">
            <${Field} label="Client address"><input name="ip" defaultValue="192.0.2.1" ...${verbatim} /><//>
            <${Field} label="Key" hint="for all policies"><input name="key" ...${verbatim} /><//>
          </div>
          <${Field} label="Headers" hint="one per line"><textarea name="headers" rows="2" placeholder="X-Api-Key: k1" ...${verbatim} /><//>
          <${Field} label="Attributes" hint="one per line"><textarea name="attributes" rows="2" placeholder="plan=pro" ...${verbatim} /><//>
          <button class="primary">Try request</button>
        </form>
        <div class="stack result" ref=${this.result} aria-live="polite">
          ${error && html`<${Failure} error=${error} />`}
          ${answer && html`<${Answer} answer=${answer} own=${own} />`}
        </div>
      <//>`;
  }
}
