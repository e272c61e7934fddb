/** @import { ComponentChildren as Children } from 'preact' */
/** @import { ApiError } from '../core/api.js' */
import { Component, html } from '../core/dom.js';
import { Failure } from './access.js';
import { Loading } from './widgets.js';

/**
 * Fetched shows data that is too costly to poll. It loads once, and cancels its request when it
 * leaves the page. Give it another `key` to load again.
 * @template T
 * @extends {Component<
 *   {load: (signal: AbortSignal) => Promise<T>, show: (data: T, readAt: number) => Children},
 *   {answer?: {data: T, readAt: number}, error?: ApiError}>}
 */
export class Fetched extends Component {
  request = new AbortController();

  componentDidMount() {
    this.props.load(this.request.signal).then(
      (data) => this.setState({ answer: { data, readAt: Date.now() } }),
      (error) => this.setState({ error }),
    );
  }

  componentWillUnmount() {
    this.request.abort();
  }

  render() {
    const { answer, error } = this.state;
    if (answer) return this.props.show(answer.data, answer.readAt);
    if (!error) return html`<${Loading} />`;
    const temporary = error.status === 0 || error.status >= 500;
    return html`
      <${Failure} error=${error} />
      ${temporary && html`<p class="note foot">No rows are shown, because some could be missing. Choose Refresh to try again.</p>`}`;
  }
}
