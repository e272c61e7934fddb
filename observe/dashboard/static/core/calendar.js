const toTheMinute = /** @type {const} */ ({ month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', hourCycle: 'h23' });

/** @param {string} timeZone */
function knownOrUTC(timeZone) {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
    return timeZone;
  } catch {
    return 'UTC'; // the node can know a zone that the browser does not
  }
}

/**
 * A Calendar writes periods in a limit's time zone. In the browser's zone, November could
 * appear to start on October 31. All times are Unix milliseconds.
 */
export class Calendar {
  #days;
  #minutes;
  #seconds;

  /** @param {string} zone */
  constructor(zone) {
    const timeZone = knownOrUTC(zone);
    this.zone = timeZone;
    this.#days = new Intl.DateTimeFormat('en', { timeZone, dateStyle: 'medium' });
    this.#minutes = new Intl.DateTimeFormat('en', { timeZone, ...toTheMinute });
    this.#seconds = new Intl.DateTimeFormat('en', { timeZone, ...toTheMinute, second: '2-digit' });
  }

  /** @param {number} length Returns a format that tells periods of this length apart. */
  formatFor(length) {
    if (length < 60_000) return this.#seconds;
    // A day has 23 hours when the clocks go forward.
    return length < 23 * 3_600_000 ? this.#minutes : this.#days;
  }

  /** @type {(start: number, end: number) => string} */
  range(start, end) {
    return this.formatFor(end - start).formatRange(start, end);
  }
}
