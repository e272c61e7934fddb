// The cluster's health: in a word for the header, and in sentences for the views.
/** @import { Member, Report } from '../../types.js' */
import { activity } from '../core/data.js';
import { html } from '../core/dom.js';
import { clock, sentence } from '../core/format.js';
import { Notice } from './widgets.js';

/** @param {Member[]} members */
export const countUp = (members) => members.filter((member) => member.state !== 'down').length;

function health() {
  const { data, error } = activity;
  if (error) return ['critical', 'Offline'];
  if (!data) return ['', 'Connecting'];
  if (data.problems.length === 0) return ['ok', 'Healthy'];
  return [data.problems[0].severity, 'Degraded'];
}

export function Status() {
  const [tone, word] = health();
  return html`<a class="status ${tone}" href="#/cluster" aria-live="polite"><i /><span class="unseen">Cluster: </span>${word}</a>`;
}

export function ConnectionLost() {
  const { data, error } = activity;
  return error && html`
    <${Notice} tone="critical" role="alert" heading="Connection lost.">
      ${sentence(error.message)} ${data && `This page shows the cluster as of ${clock(data.now)}.`} ${error.refused ? 'Reload it to try again.' : 'It reconnects by itself.'}
    <//>`;
}

/** @param {{report: Report}} props */
export function Problems({ report: { problems } }) {
  return html`
    <div class="problems" role="status" aria-atomic="false">
      ${problems.map(({ severity, summary, detail }) => html`
        <${Notice} tone=${severity} heading=${summary}>${detail}<//>`)}
    </div>`;
}
