/** @import { ApiError } from './api.js' */
import { Component, redraw } from './dom.js';

/** @type {Map<Watch, Feed<any>>} The watches on the page. */
const watched = new Map();

/**
 * A Feed holds the latest answer of a route. It polls while a Watch shows it and the page is
 * visible, one request at a time, and stops when the route refuses.
 * @template T
 */
export class Feed {
  /** @type {T | undefined} The last good answer. It outlives errors, except a refusal. */
  data;
  /** @type {ApiError | undefined} */
  error;

  #load;
  #everyMillis;
  #timer = 0;
  #latest = 0;

  /**
   * @param {() => Promise<T>} load
   * @param {number | ((data: T | undefined) => number)} everyMillis It may depend on the latest answer.
   */
  constructor(load, everyMillis) {
    this.#load = load;
    this.#everyMillis = everyMillis;
  }

  /** refresh loads now if the feed is in use, and discards the answer to any earlier request. */
  async refresh() {
    clearTimeout(this.#timer);
    const request = ++this.#latest;
    if (![...watched.values()].includes(this) || document.hidden || this.error?.refused) return;

    const began = performance.now();
    const outcome = await this.#load().then(
      (data) => ({ data, error: undefined }),
      (/** @type {ApiError} */ error) => ({ data: error.refused ? undefined : this.data, error }),
    );
    if (request !== this.#latest) return;
    Object.assign(this, outcome);
    redraw();
    const every = typeof this.#everyMillis === 'number' ? this.#everyMillis : this.#everyMillis(this.data);
    const wait = Math.max(every - (performance.now() - began), every / 4);
    this.#timer = window.setTimeout(() => this.refresh(), wait);
  }

  /** restart forgets the data and the error, and loads again. */
  restart() {
    this.data = this.error = undefined;
    redraw();
    // The redraw comes first, and may show that the feed is no longer in use.
    queueMicrotask(() => this.refresh());
  }
}

/**
 * Watch keeps a feed up to date while it is on the page.
 * @extends {Component<{feed: Feed<any>}>}
 */
export class Watch extends Component {
  componentDidMount() {
    watched.set(this, this.props.feed);
    this.props.feed.refresh();
  }

  componentWillUnmount() {
    watched.delete(this);
  }

  render() {
    return null;
  }
}

document.addEventListener('visibilitychange', () => watched.forEach((feed) => feed.refresh()));
