// Reads the text format of Prometheus, and computes rates and quantiles between two scrapes.

export function parseMetrics(text) {
  return [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name, labels = '', value]) => ({
    name,
    labels: Object.fromEntries([...labels.matchAll(/(\w+)="((?:\\.|[^"\\])*)"/g)].map(match => match.slice(1))),
    value: Number(value),
  }));
}

/** Adds up the samples of a metric that have all of these labels. */
export function sum(samples, name, labels = {}) {
  const matches = sample =>
    sample.name === name && Object.entries(labels).every(([label, value]) => sample.labels[label] === value);
  return samples.filter(matches).reduce((total, sample) => total + sample.value, 0);
}

export const labelValues = (samples, name, label) =>
  [...new Set(samples.filter(sample => sample.name === name).map(sample => sample.labels[label]))];

/** A counter that has gone down has begun again at zero, because the node was restarted. */
export function increase(before, after, name, labels) {
  const [first, last] = [sum(before, name, labels), sum(after, name, labels)];
  return last < first ? last : last - first;
}

/** Interpolates inside a bucket, as histogram_quantile of Prometheus does. Returns NaN without observations. */
export function quantile(before, after, histogram, fraction, labels = {}) {
  const rank = fraction * increase(before, after, `${histogram}_count`, labels);
  if (rank === 0) return NaN;
  let below = { bound: 0, count: 0 };
  for (const le of labelValues(after, `${histogram}_bucket`, 'le').filter(le => le !== '+Inf')) {
    const bucket = { bound: Number(le), count: increase(before, after, `${histogram}_bucket`, { ...labels, le }) };
    if (bucket.count >= rank) {
      return below.bound + (bucket.bound - below.bound) * (rank - below.count) / (bucket.count - below.count);
    }
    below = bucket;
  }
  return below.bound;
}
