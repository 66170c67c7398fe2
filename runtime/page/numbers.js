// Numbers for people. A value that is not known is shown as a dash.

const orDash = format => value => Number.isFinite(value) ? format(value) : '–';

export const rounded = orDash(value => value.toLocaleString('en', { maximumSignificantDigits: 3 }));
export const counted = (count, noun) => `${Number(count).toLocaleString('en')} ${noun}${Number(count) === 1 ? '' : 's'}`;

/** Rounds down, so that only a perfect ratio is shown as 100 %. */
export const percent = orDash(ratio => `${Math.floor(ratio * 1e4 + 1e-6) / 100} %`);

export const duration = orDash(seconds => {
  const [size, unit] = [[3600, 'h'], [60, 'min'], [1, 's']].find(([size]) => seconds >= size) ?? [1e-3, 'ms'];
  return `${rounded(seconds / size)} ${unit}`;
});
