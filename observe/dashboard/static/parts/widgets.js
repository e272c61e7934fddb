// Small elements that all views use.
/** @import { ComponentChildren as Children } from 'preact' */
import { Component, html } from '../core/dom.js';
import { isFingerprint } from '../core/format.js';
import { Icon } from './icon.js';

/** @typedef {'ok' | 'info' | 'warning' | 'critical'} Tone */

/** @param {{id: string, heading: string, note?: Children, tools?: Children, children: Children}} props */
export const Card = ({ id, heading, note, tools, children }) => html`
  <section class="card" id=${id} aria-labelledby="${id}-heading" tabindex="-1">
    <div class="card-head">
      <div>
        <h2 id="${id}-heading">${heading}</h2>
        ${note && html`<p class="note">${note}</p>`}
      </div>
      ${tools && html`<div class="tools">${tools}</div>`}
    </div>
    ${children}
  </section>`;

/** @param {{tone?: Tone | 'shadow', children: Children}} props */
export const Badge = ({ tone, children }) => html`<span class="badge ${tone ?? ''}">${children}</span>`;

/** @param {{tone: Tone, heading?: string, role?: string, children?: Children}} props */
export const Notice = ({ tone, heading, role, children }) => html`
  <div class="notice ${tone}" role=${role}>
    <${Icon} name=${tone} />
    <p>${heading && html`<strong>${heading}</strong>`} ${children}</p>
  </div>`;

/** @param {{heading: string, children?: Children}} props */
export const Empty = ({ heading, children }) => html`
  <div class="empty"><strong>${heading}</strong>${children && html`<p>${children}</p>`}</div>`;

export const Loading = () => html`<div class="loading"><span class="unseen">Loading</span><i /><i /><i /></div>`;

/**
 * Meter draws a share from 0 to 1. Put the number beside it, since screen readers skip it.
 * @param {{share: number, kind?: string}} props
 */
export const Meter = ({ share, kind = 'admitted' }) => html`
  <span class="meter ${kind}" aria-hidden="true"><i style=${{ width: `${Math.min(share, 1) * 100}%` }} /></span>`;

/** @type {(text: string, length: number) => string} */
const cut = (text, length) => (text.length > length ? `${text.slice(0, length)}…` : text);

/** @param {{text: string, wrap?: boolean}} props A key or fingerprint, on one line or on several. */
export function Key({ text: key, wrap }) {
  const text = key === key.trim() ? key : `"${key}"`; // or its spaces would not show
  if (wrap) return html`<bdi class="key wrap" dir="ltr">${cut(text, 200)}</bdi>`;
  // Keys from one header all begin alike, so the value gets the line for itself.
  const [, source, value = text] = /^(ip|[a-z]+:[\w.-]+)=([^&]+)$/.exec(text) ?? [];
  return html`
    <bdi class="key" dir="ltr" title=${text}>${isFingerprint(text) ? cut(text, 15) : value}</bdi>
    ${source && html`<small class="source">${source}</small>`}`;
}

/** @param {{label: string, hint?: string, children: Children}} props */
export const Field = ({ label, hint, children }) => html`
  <label class="field"><span>${label}${hint && html` <small>${hint}</small>`}</span>${children}</label>`;

/** Properties for an input whose text is not prose, and must not reach a spelling service. */
export const verbatim = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false };

/**
 * Choice is a row of radio buttons.
 * @param {{label: string, options: Record<string, string>, value: string, onPick: (value: any) => void}} props
 */
export const Choice = ({ label, options, value, onPick }) => html`
  <div class="choice" role="radiogroup" aria-label=${label}>
    ${Object.entries(options).map(([option, text]) => html`
      <label><input type="radio" name=${label} checked=${option === value} onChange=${() => onPick(option)} /><span>${text}</span></label>`)}
  </div>`;

/**
 * Paged shows the first `size` items, and a button for more.
 * @template T
 * @extends {Component<{items: T[], size: number, show: (items: T[]) => Children}, {all: number}>}
 */
export class Paged extends Component {
  state = { all: this.props.size };

  render() {
    const { items, size, show } = this.props;
    const hidden = items.length - this.state.all;
    const step = size * 4;
    const toggle = () => this.setState({ all: hidden > 0 ? this.state.all + step : size });
    return html`
      ${show(items.slice(0, this.state.all))}
      ${items.length > size && html`
        <button class="more" onClick=${toggle}>
          ${hidden <= 0 ? 'Show fewer' : hidden > step ? `Show ${step} more of ${hidden}` : `Show ${hidden} more`}
        </button>`}`;
  }
}
