// A chart over the report's window, with a legend and the same values as a table.
/** @import { Report, Values } from '../../types.js' */
import { Component, createRef, html } from '../core/dom.js';
import { clock, none } from '../core/format.js';
import { firstStep, mean, peak, recent, resample } from '../core/series.js';
import { theme } from '../core/theme.js';
import uPlot from '../lib/uplot/uPlot.esm.js';

/**
 * @typedef {object} Line
 * @property {string} label
 * @property {string} kind The CSS class that gives it its color.
 * @property {Values} values
 * @property {boolean} [dashed] Dashed lines have no area below them.
 */

/**
 * @typedef {object} ChartProps
 * @property {string} name
 * @property {Report} report
 * @property {Line[]} lines
 * @property {(value: number) => string} format
 * @property {boolean} [logarithmic]
 */

/** @type {(rgb: string, alpha: number) => string} */
const translucent = (rgb, alpha) => rgb.replace('rgb(', 'rgba(').replace(')', `, ${alpha})`);

/** @type {uPlot.Scale} */
const linearScale = { range: (_, __, max) => uPlot.rangeNum(0, max || 1, 0.1, true) };

/** @type {uPlot.Scale} From one power of ten to another. */
const logarithmicScale = {
  distr: 3,
  range: (_, min, max) => [10 ** Math.floor(Math.log10(min || 10)), 10 ** Math.floor(Math.log10(max || 100) + 1)],
};

/** @type {(min: number, max: number) => number[]} */
const powersOfTen = (min, max) => Array.from({ length: Math.round(Math.log10(max / min)) + 1 }, (_, i) => min * 10 ** i);

/** @extends {Component<ChartProps, {cursor?: number | null, tabulated?: boolean}>} */
export class Chart extends Component {
  area = createRef();
  legend = createRef();
  /** @type {uPlot | undefined} */
  plot;
  /** What the plot was built for. uPlot cannot change these afterwards. */
  builtFor = '';
  /** @type {Report | undefined} */
  drawn;
  resizing = new ResizeObserver(() => this.plot?.setSize(this.size()));

  componentDidMount() {
    this.draw();
    this.resizing.observe(this.area.current);
  }

  componentDidUpdate() {
    this.draw();
  }

  componentWillUnmount() {
    this.resizing.disconnect();
    this.plot?.destroy();
  }

  size() {
    return { width: this.area.current.clientWidth, height: this.area.current.clientHeight };
  }

  /** @returns {[number[], ...Values[]]} */
  columns() {
    const { report, lines } = this.props;
    const first = firstStep(report);
    const times = report.total.admitted.map((_, i) => report.start + i * report.step_ms);
    return [times.slice(first), ...lines.map((line) => line.values.slice(first))];
  }

  draw() {
    const { report, lines } = this.props;
    const wanted = [theme(), ...lines.map((line) => line.label)].join();
    if (wanted !== this.builtFor) {
      this.plot?.destroy();
      this.plot = new uPlot(this.options(), this.columns(), this.area.current);
    } else if (report !== this.drawn) {
      this.plot?.setData(this.columns());
    }
    this.builtFor = wanted;
    this.drawn = report;
  }

  /** @returns {uPlot.Options} */
  options() {
    const { lines, format, logarithmic } = this.props;
    // A canvas cannot use CSS variables, so the colors are read from elements.
    const { color, borderTopColor, fontFamily } = getComputedStyle(this.area.current);
    const colors = [...this.legend.current.querySelectorAll('i')].map((swatch) => getComputedStyle(swatch).color);
    const axis = { stroke: color, font: `11px ${fontFamily}`, ticks: { show: false }, gap: 6 };
    return {
      ...this.size(),
      ms: 1,
      padding: [10, 4, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, points: { size: 7 } },
      hooks: { setLegend: [(plot) => this.setState({ cursor: plot.cursor.idx })] },
      scales: { y: logarithmic ? logarithmicScale : linearScale },
      axes: [
        {
          ...axis,
          size: 26,
          space: () => (this.size().width < 500 ? 56 : 80),
          grid: { show: false },
          values: (plot, times, _, __, step) => times.map((time) => {
            if (plot.valToPos(time, 'x') > plot.bbox.width / uPlot.pxRatio - 22) return null; // it would be cut off
            return clock(time).slice(0, step < 60_000 ? 8 : 5);
          }),
        },
        {
          ...axis,
          size: 54,
          space: 40,
          grid: { stroke: borderTopColor, width: 1 },
          ...(logarithmic && { splits: (_, __, min, max) => powersOfTen(min, max), filter: (_, ticks) => ticks }),
          values: (_, ticks) => ticks.map((value) => (value === 0 ? '0' : format(value))),
        },
      ],
      series: [{}, ...lines.map(({ dashed }, i) => ({
        stroke: colors[i],
        width: 1.5,
        dash: dashed ? [4 * uPlot.pxRatio, 3 * uPlot.pxRatio] : undefined,
        fill: dashed || logarithmic ? undefined : translucent(colors[i], 0.1),
        // A value between two gaps has no line, and would be invisible without a point.
        points: { show: false, size: 4, fill: colors[i], filter: isolatedPoints },
      }))],
    };
  }

  render() {
    const { name, report, lines, format } = this.props;
    const { cursor, tabulated } = this.state;
    const [times, ...columns] = this.columns();
    /** @param {number | null | undefined} value */
    const text = (value) => (value == null ? none : format(value));
    const latest = columns.map((values) => mean(recent(report, values)));
    const pointed = cursor != null && cursor < times.length;
    const summary = lines.map(({ label }, i) => `${label}: now ${text(latest[i])}, at most ${text(peak(columns[i]))}.`);
    return html`
      <ul class="legend" ref=${this.legend}>
        ${lines.map(({ label, kind, dashed }, i) => html`
          <li><i class="${kind} ${dashed ? 'dashed' : ''}" />${label} <b>${text(pointed ? columns[i][cursor] : latest[i])}</b></li>`)}
        ${pointed && html`<li class="when">${clock(times[cursor])}</li>`}
      </ul>
      <div class="plot" ref=${this.area} role="img" aria-label="${name}. ${summary.join(' ')}" />
      <details onToggle=${(/** @type {ToggleEvent} */ event) => this.setState({ tabulated: event.newState === 'open' })}>
        <summary>Show as a table</summary>
        ${tabulated && html`
          <table class="plain">
            <caption class="unseen">${name}, averaged</caption>
            <thead><tr><th>From</th>${lines.map(({ label }) => html`<th class="number">${label}</th>`)}</tr></thead>
            <tbody>
              ${tableRows(columns).map(({ index, values }) => html`
                <tr><td>${clock(times[index])}</td>${values.map((value) => html`<td class="number">${text(value)}</td>`)}</tr>`)}
            </tbody>
          </table>`}
      </details>`;
  }
}

/** @param {Values[]} columns */
function tableRows(columns) {
  const sampled = columns.map((values) => resample(values, 10));
  return sampled[0].map(({ index }, row) => ({ index, values: sampled.map((groups) => groups[row].value) }));
}

/** @type {(plot: uPlot, series: number) => number[]} */
function isolatedPoints(plot, series) {
  const values = plot.data[series];
  return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
}
