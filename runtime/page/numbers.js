// Numbers for people. A value that is not known is shown as a dash.

const orDash = format => value => Number.isFinite(value) ? format(value) : '–';

export const rounded = orDash(value => value.toLocaleString('en', { maximumSignificantDigits: 3 }));
export const count = orDash(value => value.toLocaleString('en'));
export const size = orDash(bytes => bytes < 1 << 20 ? `${rounded(bytes / 1024)} KiB` : `${rounded(bytes / (1 << 20))} MiB`);
export const counted = (count, noun) => `${Number(count).toLocaleString('en')} ${noun}${Number(count) === 1 ? '' : 's'}`;

/** Rounds down, so that only a perfect ratio is shown as 100 %. */
export const percent = orDash(ratio => `${Math.floor(ratio * 1e4 + 1e-6) / 100} %`);

export const duration = orDash(seconds => {
  const [size, unit] = [[3600, 'h'], [60, 'min'], [1, 's']].find(([size]) => seconds >= size) ?? [1e-3, 'ms'];
  return `${rounded(seconds / size)} ${unit}`;
});

/** The first few names of a list that may have hundreds. */
export const someOf = (names, max = 6) => names.length > max ? `${names.slice(0, max).join(', ')} and ${names.length - max} more` : names.join(', ');

export const moment = milliseconds => new Date(milliseconds).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });

/** The local time of day, with 24 hours in every view. */
export const clock = (seconds, timeStyle = 'medium') => new Date(1000 * seconds).toLocaleTimeString('en-GB', { timeStyle });
