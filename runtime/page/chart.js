import { shape } from './dom.js';

/** Draws values from zero to their maximum, the newest at the right. Unknown values leave a gap. */
export function sparkline(values, description) {
  const top = Math.max(...values.filter(Number.isFinite), Number.MIN_VALUE);
  const step = 100 / Math.max(values.length - 1, 10);
  const line = values.map((value, index) => {
    if (!Number.isFinite(value)) return '';
    const point = `${100 - (values.length - 1 - index) * step} ${38 - 34 * value / top}`;
    return Number.isFinite(values[index - 1]) ? `L${point}` : `M${point}L${point}`;
  });
  return shape('svg', { class: 'chart', viewBox: '0 0 100 40', preserveAspectRatio: 'none', role: 'img', 'aria-label': description },
    shape('path', { d: line.join('') }));
}
