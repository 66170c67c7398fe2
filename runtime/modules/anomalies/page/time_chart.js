// A chart over time, with axes and marks.
import { element, muted, shape } from './dom.js';
import { clock } from './numbers.js';

const plot = { left: 56, right: 262, top: 8, bottom: 108 };

/** The next number from 1, 2, 4, 6, 8, 10, 20, ..., whose half is round as well. */
function axisTop(highest) {
  if (!(highest > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(highest));
  return power * [1, 2, 4, 6, 8, 10, 20].find(factor => factor * power >= highest);
}

/** Draws `lines` of values over `times`. An unknown value leaves a gap. */
export function chartCard(title, format, lines, { times, marks, isCurrent }) {
  const [start, end] = [Math.min(times[0], times.at(-1) - 10), times.at(-1)];
  const known = lines.flat().filter(Number.isFinite);
  const highest = known.length > 0 ? Math.max(...known) : NaN;
  const top = axisTop(highest);
  const x = time => (plot.left + (plot.right - plot.left) * Math.min(1, Math.max(0, (time - start) / (end - start)))).toFixed(1);
  const y = value => (plot.bottom - (plot.bottom - plot.top) * value / top).toFixed(1);
  const path = values => values.map((value, index) => {
    if (!Number.isFinite(value)) return '';
    const point = `${x(times[index])} ${y(value)}`;
    return Number.isFinite(values[index - 1]) ? `L${point}` : `M${point}L${point}`;
  }).join('');
  const marker = ({ kind, time, until, text }) => {
    const hint = shape('title', {}, `${clock(time)} ${text}`);
    return kind === 'anomaly'
      ? shape('rect', { class: kind, x: x(time), y: plot.top, width: Math.max(2, x(until) - x(time)), height: plot.bottom - plot.top }, hint)
      : shape('path', { class: `mark ${kind}`, d: `M${x(time)} ${plot.top}V${plot.bottom}` }, hint);
  };
  return element('div', { class: 'card' }, muted(title), element('strong', {}, format(isCurrent ? lines[0].at(-1) : NaN)),
    shape('svg', { viewBox: '0 0 266 126', role: 'img', 'aria-label': `${title}: at most ${format(highest)}` },
      [0, top / 2, top].flatMap(value => [
        shape('path', { class: 'grid', d: `M${plot.left} ${y(value)}H${plot.right}` }),
        shape('text', { x: plot.left - 5, y: y(value), dy: 4, 'text-anchor': 'end' }, format(value))]),
      ['start', 'middle', 'end'].map((anchor, index) => {
        const time = start + index * (end - start) / 2;
        return shape('text', { x: x(time), y: 123, 'text-anchor': anchor }, clock(time, end - start < 600 ? 'medium' : 'short'));
      }),
      marks.map(marker),
      lines.map((values, index) => shape('path', { class: index === 0 ? 'line' : 'line second', d: path(values) }))));
}
