// Saving usage as a file. A plain link would not do: it cannot send the token, and a browser
// keeps the part that it has received when a download fails.
/** @import { UsageQuery } from '../../types.js' */
import { Component, html } from '../core/dom.js';
import { bytes, sentence } from '../core/format.js';
import { loadCsv } from '../core/usage.js';
import { announce } from './dialog.js';
import { Notice } from './widgets.js';

/** @type {(file: Blob, name: string) => void} */
function save(file, name) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  // Some browsers read the file only after the user has chosen where to save it.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** @extends {Component<{query: UsageQuery}, {received?: number, error?: string}>} */
export class CsvDownload extends Component {
  /** @type {AbortController | undefined} Set while a download runs. */
  request;

  componentWillUnmount() {
    this.cancel();
  }

  cancel = () => this.request?.abort();

  start = async () => {
    const { query } = this.props;
    const name = `usage-${query.policy}-${query.name}-${query.period}.csv`;
    this.request = new AbortController();
    const { signal } = this.request;
    this.setState({ received: 0, error: undefined });
    try {
      const file = await loadCsv(query, signal, (received) => this.setState({ received }));
      save(file, name);
      announce(`Downloaded ${name} (${bytes(file.size)}).`);
    } catch (thrown) {
      if (signal.aborted) announce('The download was canceled. No file was saved.', 'critical');
      else this.setState({ error: sentence(/** @type {Error} */ (thrown).message) });
    }
    this.request = undefined;
    this.setState({ received: undefined });
  };

  render() {
    const { received, error } = this.state;
    const running = received !== undefined;
    return html`
      <button class="primary" disabled=${!running && !this.props.query.period} onClick=${running ? this.cancel : this.start}>
        ${running ? 'Cancel download' : 'Download CSV'}
      </button>
      ${running && html`<p class="note">Received ${bytes(received)}. Stay in this view until the file is saved.</p>`}
      ${error && html`<${Notice} tone="critical" role="alert" heading="No file was saved.">${error}<//>`}`;
  }
}
