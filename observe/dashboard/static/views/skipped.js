// The policies that a look-up could not search, each with a form for what its key needs.
/** @import { ApiError } from '../core/api.js' */
/** @import { Skipped, Why } from '../../types.js' */
import { call } from '../core/api.js';
import { selectTarget } from '../core/data.js';
import { Component, html, submitted } from '../core/dom.js';
import { isAddress, pastedKey, sentence } from '../core/format.js';
import { Field, Notice, Paged, verbatim } from '../parts/widgets.js';

/** @type {Record<string, string>} The objects of a request's attributes, by the kind of source. */
const groups = { header: 'headers', cookie: 'cookies', query: 'query' };

/** @param {string} entry Of a policy's key, such as "lower(attr:user) | ip". Returns its first source. */
function sourceOf(entry) {
  const bare = entry.split('|')[0].trim().replace(/^((lower|trim)\(\s*)+(.*?)[\s)]*$/, '$3');
  const [, kind = '', name = ''] = /^([a-z]+)[^:]*:?(.*)$/.exec(bare) ?? [];
  return { kind, name };
}

/** @param {string} entry A claim, a field of the body or a part of the path takes more than one value to describe. */
function canBeEntered(entry) {
  const { kind, name } = sourceOf(entry);
  return name ? kind === 'attr' || kind in groups : ['ip', 'method', 'host', 'path'].includes(kind);
}

/** @type {(needs: string[], values: string[]) => object} */
function attributesOf(needs, values) {
  /** @type {Record<string, any>} */
  const attributes = {};
  for (const [i, { kind, name }] of needs.map(sourceOf).entries()) {
    const value = kind === 'ip' ? values[i].trim() : values[i];
    if (kind in groups) attributes[groups[kind]] = { ...attributes[groups[kind]], [name]: value };
    else attributes[name || kind] = value;
  }
  return attributes;
}

/** @extends {Component<{skipped: Skipped, searched: string}, {error?: string}>} */
class SkippedPolicy extends Component {
  /** @param {SubmitEvent} event */
  submit = async (event) => {
    const { policy, needs } = this.props.skipped;
    const values = needs.map(submitted(event));
    try {
      /** @type {Why} */
      const { policies: [{ fingerprint }] } = await call('../v1/why', { policy, attributes: attributesOf(needs, values) });
      selectTarget({ policy, key: fingerprint, label: values.join(', ') });
      document.getElementById('lookup')?.focus(); // this form is about to leave the page
    } catch (thrown) {
      this.setState({ error: /** @type {ApiError} */ (thrown).message });
    }
  };

  render() {
    const { skipped: { policy, needs }, searched } = this.props;
    const address = isAddress(pastedKey(searched)) ? pastedKey(searched) : '';
    const summary = html`<b>${policy}</b> <span class="muted">needs</span> ${needs.map((entry) => html`<code>${entry}</code> `)}`;
    if (!needs.every(canBeEntered)) return html`<li>${summary}<p class="note">Find its key under Top keys.</p></li>`;
    return html`
      <li>
        <details>
          <summary>${summary}</summary>
          <form class="stack" onSubmit=${this.submit}>
            ${needs.map((entry) => html`
              <${Field} label=${entry}>
                <input name=${entry} required defaultValue=${sourceOf(entry).kind === 'ip' ? address : ''} ...${verbatim} />
              <//>`)}
            ${this.state.error && html`<${Notice} tone="critical" role="alert">${sentence(this.state.error)}<//>`}
            <button>Search ${policy}</button>
          </form>
        </details>
      </li>`;
  }
}

/** @param {{skipped: Skipped[], searched: string}} props `searched` is the key that was looked up. */
export function SkippedPolicies({ skipped, searched }) {
  /** @param {Skipped[]} shown */
  const show = (shown) => html`
    <ul class="stack tight">${shown.map((one) => html`<${SkippedPolicy} key=${one.policy} skipped=${one} searched=${searched} />`)}</ul>`;
  return html`
    <div class="stack tight skipped">
      <${Notice} tone="warning" heading="Some policies were not searched.">Their keys need more, and they may deny this client.<//>
      <${Paged} items=${skipped} size=${5} show=${show} />
    </div>`;
}
