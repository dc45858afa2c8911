// Chart: curves of the last minute. The legend has the newest values.
import { byId, element, fill } from './dom.js';
import { UNKNOWN } from './format.js';

const WINDOW_MS = 60_000;
const LONGEST_LINE_MS = 5000;
const COLOURS = ['var(--accent)', 'var(--second-accent)'];

/** Rounds up to 1, 2, 3, 4, 6 or 8 times a power of ten, so that the middle of the scale is round, too. */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 3, 4, 6, 8].find((factor) => factor * power >= value) ?? 10);
}

export class Chart {
  #panel;
  #options;
  #curves;
  #dots;
  #samples = [];

  /**
   * `options` has the `labels` of the curves, the `format` of their values, and the `leastTop` of the scale. If values
   * are rare (`isSparse`), the legend keeps the last one.
   */
  constructor(panel, options) {
    this.#panel = panel;
    this.#options = options;
    panel.append(byId('chart').content.cloneNode(true));
    const svg = panel.querySelector('svg');
    const addPaths = (kind) => options.labels.map((_, index) => {
      const path = document.createElementNS(svg.namespaceURI, 'path');
      path.classList.add(kind);
      path.style.setProperty('--colour', COLOURS[index]);
      return svg.appendChild(path);
    });
    this.#curves = addPaths('curve');
    this.#dots = addPaths('dots');
  }

  /** Adds one value to each curve. Null leaves a gap. */
  add(timeMs, values) {
    const { labels, format, leastTop } = this.#options;
    const isInWindow = (sample) => sample.timeMs >= timeMs - WINDOW_MS && sample.timeMs < timeMs;
    this.#samples = [...this.#samples.filter(isInWindow), { timeMs, values }];
    const top = roundUp(Math.max(leastTop, ...this.#samples.flatMap((sample) => sample.values)));
    this.#curves.forEach((curve, index) => {
      const path = this.#pathOf(index, timeMs, top);
      curve.setAttribute('d', path);
      this.#dots[index].setAttribute('d', path.match(/M[^LM]*h0(?!L)/g)?.join('') ?? '');
    });

    const marks = [format(top), format(top / 2), '0'];
    fill(this.#panel.querySelector('.scale'), ...marks.map((mark) => element('span', {}, mark)));
    const legendItem = (value, index) => {
      const swatch = element('i', { class: 'swatch', '--colour': COLOURS[index] });
      return element('li', {}, swatch, `${labels[index]} `, element('b', {}, value === null ? UNKNOWN : format(value)));
    };
    const lastKnown = (index) => this.#samples.findLast((sample) => sample.values[index] !== null)?.values[index] ?? null;
    const newest = values.map((value, index) => (this.#options.isSparse ? lastKnown(index) : value));
    fill(this.#panel.querySelector('.legend'), ...newest.map(legendItem));
  }

  #pathOf(curve, nowMs, top) {
    const commands = this.#samples.map(({ timeMs, values }, index) => {
      if (values[curve] === null) return '';
      const point = `${100 - (100 * (nowMs - timeMs)) / WINDOW_MS} ${100 - (100 * values[curve]) / top}`;
      const before = this.#samples[index - 1];
      const continues = before && before.values[curve] !== null && timeMs - before.timeMs <= LONGEST_LINE_MS;
      return continues ? `L${point}` : `M${point}h0`; // "h0" shows a single value as a dot.
    });
    return commands.join('');
  }
}
