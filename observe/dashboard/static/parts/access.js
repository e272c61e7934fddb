// Signing in, and what stands in for data that is loading, refused or unavailable.
/** @import { ComponentChildren as Children } from 'preact' */
/** @import { Caller } from '../../types.js' */
/** @import { ApiError } from '../core/api.js' */
/** @import { Feed } from '../core/feed.js' */
import { call, token } from '../core/api.js';
import { caller, may, useToken } from '../core/data.js';
import { Component, html, submitted } from '../core/dom.js';
import { sentence } from '../core/format.js';
import { FormDialog, openDialog } from './dialog.js';
import { Icon } from './icon.js';
import { Field, Loading, Notice, verbatim } from './widgets.js';

/**
 * signIn keeps a token if the node accepts it.
 * @type {(typed: string, mustRead?: boolean) => Promise<void>}
 */
async function signIn(typed, mustRead) {
  const value = typed.trim();
  if (!/^[ -~]+$/.test(value)) throw new Error('A token has only ASCII letters, digits and punctuation.');
  /** @type {Caller} */
  const { name, role, may: actions } = await call('api/caller', undefined, value).catch((/** @type {ApiError} */ error) => {
    throw error.status === 401 ? new Error('The node does not accept this token.') : error;
  });
  if (name === 'anonymous') throw new Error('The node does not accept this token.');
  if (mustRead && !actions.includes('read')) throw new Error(`This token has the role ${role}, which may not see keys.`);
  useToken(value);
}

/** @param {{label: string}} props */
const TokenField = ({ label }) => html`
  <${Field} label=${label}><input name="token" type="password" required autofocus ...${verbatim} /><//>
  <p class="note">The token stays in this tab until you sign out or close it.</p>`;

/**
 * SignIn replaces the views if the node shows nothing without a token.
 * @extends {Component<{}, {error?: string}>}
 */
export class SignIn extends Component {
  /** @param {SubmitEvent} event */
  submit = (event) =>
    signIn(submitted(event)('token')).catch((error) => this.setState({ error: error.message }));

  render() {
    const error = this.state.error ?? (token.get() && 'The node no longer accepts your token.');
    return html`
      <form class="card stack sign-in" onSubmit=${this.submit}>
        <h1 tabindex="-1">Sign in</h1>
        <p>Every token shows traffic, policies and the cluster. The role read also shows keys and usage, and support and admin can change them.</p>
        <${TokenField} label="Token" />
        ${error && html`<${Notice} tone="critical" role="alert">${sentence(error)}<//>`}
        <button class="primary">Sign in</button>
      </form>`;
  }
}

/** SignedIn says whose token is in use, and why the page may lack some policies. */
export function SignedIn() {
  if (!token.get() || !caller.data) return null;
  const { name, role, policies } = caller.data;
  return html`<p class="note signed-in">Signed in as ${name}, with the role ${role}${policies && `, for ${policies.join(', ')}`}.</p>`;
}

function askForToken() {
  /** @param {(name: string) => string} field */
  const confirm = (field) => signIn(field('token'), true);
  openDialog(html`
    <${FormDialog} heading="Sign in with another token" verb="Sign in" onConfirm=${confirm}>
      <p>Enter a token with the role read, support or admin.</p>
      <${TokenField} label="Token" />
    <//>`);
}

/** @param {{children?: Children}} props Reading shows its content to those who may see keys, and tells the others what they need. */
export function Reading({ children }) {
  if (may('read')) return children;
  const elsewhere = caller.data?.admin_elsewhere;
  return html`
    <div class="empty">
      <${Icon} name="lock" />
      <strong>This needs more rights</strong>
      <p>${elsewhere ? 'The node shows keys only at the address in http.admin_listen.' : 'Only the roles read, support and admin may see keys and what they use.'}</p>
      ${!elsewhere && html`<button onClick=${askForToken}>Enter a token</button>`}
    </div>`;
}

/** @param {{error: Error}} props Says why a request failed. */
export const Failure = ({ error }) => html`<${Notice} tone="critical" role="alert">${sentence(error.message)}<//>`;

/**
 * Loaded shows a feed's data once there is some.
 * @template T
 * @param {{feed: Feed<T>, show: (data: T) => Children}} props
 */
export function Loaded({ feed: { data, error }, show }) {
  if (!data) return error ? html`<${Failure} error=${error} />` : html`<${Loading} />`;
  return html`${show(data)}${error && html`<p class="note stale">Not up to date. ${sentence(error.message)}</p>`}`;
}
