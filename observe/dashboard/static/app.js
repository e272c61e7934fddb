// The page's frame: the header, navigation between the views, and signing in and out.
import { token } from './core/api.js';
import { activity, caller, may, policies, selected, selectWindow, useToken } from './core/data.js';
import { html, mount, redraw } from './core/dom.js';
import { Watch } from './core/feed.js';
import { theme, toggleTheme } from './core/theme.js';
import { SignedIn, SignIn } from './parts/access.js';
import { Overlays } from './parts/dialog.js';
import { ConnectionLost, Status } from './parts/health.js';
import { Icon } from './parts/icon.js';
import { Choice, Loading } from './parts/widgets.js';
import { Cluster } from './views/cluster.js';
import { Keys } from './views/keys.js';
import { Overview } from './views/overview.js';
import { Policies } from './views/policies.js';
import { Usage } from './views/usage.js';

const views = [
  { hash: '#/overview', name: 'Overview', View: Overview, windowed: true },
  { hash: '#/policies', name: 'Policies', View: Policies, windowed: true },
  { hash: '#/keys', name: 'Keys', View: Keys, windowed: true },
  { hash: '#/usage', name: 'Usage', View: Usage, windowed: false, reads: true },
  { hash: '#/cluster', name: 'Cluster', View: Cluster, windowed: false },
];

const windowLabels = { '5m': '5 min', '15m': '15 min', '1h': '1 hour' };

const currentView = () => views.find((view) => view.hash === location.hash) ?? views[0];

/** @param {{signedOut: boolean}} props */
function Header({ signedOut }) {
  const other = theme() === 'dark' ? 'light' : 'dark';
  const offered = views.filter((view) => !view.reads || may('read') || view === currentView());
  return html`
    <header>
      <div class="page">
        <span class="brand"><img src="favicon.svg" alt="" width="26" height="26" /><span>Murmurate</span></span>
        ${!signedOut && html`
          <nav aria-label="Views">
            ${offered.map((view) => html`<a href=${view.hash} aria-current=${view === currentView() ? 'page' : undefined}>${view.name}</a>`)}
          </nav>`}
        <div class="tools">
          ${!signedOut && html`<${Status} />`}
          ${token.get() && html`<button class="quiet" onClick=${() => useToken('')}>Sign out</button>`}
          <button class="quiet square" aria-label="Switch to the ${other} theme" title="Switch to the ${other} theme" onClick=${toggleTheme}>
            <${Icon} name=${other === 'dark' ? 'moon' : 'sun'} />
          </button>
        </div>
      </div>
    </header>`;
}

function Content() {
  const { name, View, windowed } = currentView();
  const report = caller.data && activity.data;
  return html`
    <div class="title">
      <h1 tabindex="-1">${name}</h1>
      ${windowed && html`<${Choice} label="Time range" options=${windowLabels} value=${selected.window} onPick=${selectWindow} />`}
    </div>
    <${ConnectionLost} />
    ${report && html`<${Watch} feed=${policies} /><${View} report=${report} />`}
    ${!report && !activity.error && html`<div class="card"><${Loading} /></div>`}
    <${SignedIn} />`;
}

function App() {
  const signedOut = activity.error?.status === 401;
  document.title = `${signedOut ? 'Sign in' : currentView().name} · Murmurate`;
  return html`
    <${Watch} feed=${caller} />
    <${Watch} feed=${activity} />
    <${Header} signedOut=${signedOut} />
    <main class="page">${signedOut ? html`<${SignIn} />` : html`<${Content} />`}</main>
    <${Overlays} />`;
}

addEventListener('hashchange', () => {
  redraw();
  scrollTo(0, 0);
  // Screen readers announce the new view, and Tab continues in it.
  queueMicrotask(() => document.querySelector('h1')?.focus({ preventScroll: true }));
});

mount(App, /** @type {Element} */ (document.getElementById('app')));
