// The one modal dialog, and the message that reports an action's result.
/** @import { ComponentChildren as Children, VNode } from 'preact' */
/** @import { ApiError } from '../core/api.js' */
import { cloneElement, Component, createRef, html, redraw, submitted } from '../core/dom.js';
import { sentence } from '../core/format.js';
import { Notice } from './widgets.js';

/** @type {Children} */
let dialog;
/** @type {{tone: 'ok' | 'critical', text: string} | undefined} */
let toast;
let toastTimer = 0;

/** @param {Children} content An element that renders a FormDialog. */
export function openDialog(content) {
  dialog = content;
  redraw();
}

/** @type {(text: string, tone?: 'ok' | 'critical') => void} */
export function announce(text, tone = 'ok') {
  toast = { tone, text };
  clearTimeout(toastTimer);
  toastTimer = window.setTimeout(() => {
    toast = undefined;
    redraw();
  }, 8000);
  redraw();
}

// Preact skips an element that it has drawn before, so only a copy shows data that has arrived since.
export const Overlays = () => html`
  ${dialog && cloneElement(/** @type {VNode} */ (dialog))}
  <div class="toast" role="status">${toast && html`<${Notice} tone=${toast.tone}>${toast.text}<//>`}</div>`;

/**
 * @typedef {object} FormDialogProps
 * @property {string} heading
 * @property {string} verb The label of the button that confirms.
 * @property {boolean} [danger]
 * @property {(field: (name: string) => string) => Promise<string[] | void>} onConfirm
 *   It may return warnings. Those, or an error that it throws, keep the dialog open.
 * @property {Children} children
 */

/** @extends {Component<FormDialogProps, {busy?: boolean, error?: string, warnings?: string[]}>} */
export class FormDialog extends Component {
  element = createRef();
  opener = document.activeElement;
  section = this.opener?.closest('section');

  componentDidMount() {
    this.element.current.showModal();
  }

  close = () => this.element.current?.close();

  closed = () => {
    // The browser returns focus to the opener, unless the action has removed it.
    if (!this.opener?.isConnected) (this.section?.isConnected ? this.section : document.querySelector('h1'))?.focus();
    openDialog(undefined);
  };

  /** @param {SubmitEvent} event */
  submit = async (event) => {
    const field = submitted(event);
    if (this.state.warnings) return this.close();
    if (this.state.busy) return;
    this.setState({ busy: true, error: undefined });
    try {
      const warnings = await this.props.onConfirm(field);
      if (warnings?.length) this.setState({ busy: false, warnings });
      else this.close();
    } catch (thrown) {
      const { message, status } = /** @type {ApiError} */ (thrown);
      const error = sentence(message) + (status === 0 ? ' It may still have received the request.' : '');
      if (this.element.current?.open) this.setState({ busy: false, error });
      else announce(error, 'critical');
    }
  };

  render() {
    const { heading, verb, danger, children } = this.props;
    const { busy, error, warnings } = this.state;
    return html`
      <dialog ref=${this.element} aria-labelledby="dialog-heading" onClose=${this.closed}>
        <form class="stack" onSubmit=${this.submit}>
          <h2 id="dialog-heading">${heading}</h2>
          ${!warnings && children}
          ${warnings?.map((text) => html`<${Notice} tone="warning" role="alert" heading="Done, with a warning.">${sentence(text)}<//>`)}
          ${error && html`<${Notice} tone="critical" role="alert">${error}<//>`}
          <div class="buttons">
            ${!warnings && html`<button type="button" onClick=${this.close}>Cancel</button>`}
            <button class=${danger && !warnings ? 'danger' : 'primary'} aria-disabled=${Boolean(busy)}>${warnings ? 'Close' : verb}</button>
          </div>
        </form>
      </dialog>`;
  }
}
