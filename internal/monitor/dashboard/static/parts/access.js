// Signing in, and what stands in for data that is loading, refused or unavailable.
/** @import { ComponentChildren as Children } from 'preact' */
/** @import { ApiError } from '../core/api.js' */
/** @import { Feed } from '../core/feed.js' */
import { call, token } from '../core/api.js';
import { useToken } from '../core/data.js';
import { Component, html, submitted } from '../core/dom.js';
import { sentence } from '../core/format.js';
import { FormDialog, openDialog } from './dialog.js';
import { Icon } from './icon.js';
import { Field, Loading, Notice, verbatim } from './widgets.js';

/**
 * signIn keeps a token if the node accepts it for a route.
 * @type {(typed: string, route: string) => Promise<void>}
 */
async function signIn(typed, route) {
  const value = typed.trim();
  if (!/^[ -~]+$/.test(value)) throw new Error('A token has only ASCII letters, digits and punctuation.');
  await call(route, undefined, value).catch((/** @type {ApiError} */ error) => {
    throw error.status === 401 ? new Error('The node does not accept this token.') : error;
  });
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
    signIn(submitted(event)('token'), '../v1/policies').catch((error) => this.setState({ error: error.message }));

  render() {
    const error = this.state.error ?? (token.get() && 'The node no longer accepts your token.');
    return html`
      <form class="card stack sign-in" onSubmit=${this.submit}>
        <h1 tabindex="-1">Sign in</h1>
        <p>A check token shows traffic, policies and the cluster. An admin token also shows and manages keys.</p>
        <${TokenField} label="Token" />
        ${error && html`<${Notice} tone="critical" role="alert">${sentence(error)}<//>`}
        <button class="primary">Sign in</button>
      </form>`;
  }
}

function askForAdminToken() {
  /** @param {(name: string) => string} field */
  const confirm = (field) => signIn(field('token'), '../v1/overrides');
  openDialog(html`
    <${FormDialog} heading="Sign in as an administrator" verb="Sign in" onConfirm=${confirm}>
      <p>Enter one of the node's <code>http.auth_tokens</code>.</p>
      <${TokenField} label="Admin token" />
    <//>`);
}

/** @param {{error: Error & Partial<ApiError>}} props Says why a request failed, and what would help. */
export function Failure({ error }) {
  if (!error.refused) return html`<${Notice} tone="critical" role="alert">${sentence(error.message)}<//>`;
  // The API's wording is for callers who set headers. Its other refusals name a setting to change.
  const needsToken = error.status === 401 || error.message.includes('check token');
  return html`
    <div class="empty">
      <${Icon} name="lock" />
      <strong>This needs admin rights</strong>
      <p>${needsToken ? 'Only administrators may see keys and what they use.' : sentence(error.message)}</p>
      ${!error.message.includes('http.admin_listen') && html`<button onClick=${askForAdminToken}>Enter an admin token</button>`}
    </div>`;
}

/**
 * Loaded shows a feed's data once there is some.
 * @template T
 * @param {{feed: Feed<T>, show: (data: T) => Children}} props
 */
export function Loaded({ feed: { data, error }, show }) {
  if (!data) return error ? html`<${Failure} error=${error} />` : html`<${Loading} />`;
  return html`${show(data)}${error && html`<p class="note stale">Not up to date. ${sentence(error.message)}</p>`}`;
}
