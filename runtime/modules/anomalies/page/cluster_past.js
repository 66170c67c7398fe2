// Adds up what the members of a cluster have measured. Each reads its figures at times of its own. Unknown is null.

const figureNames = ['rate', 'errors', 'mean_seconds', 'p99_seconds', 'queue'];
const maxSkewSeconds = 3; // A smaller difference of two clocks may be the time that the response took.

const figuresFrom = valueOf => Object.fromEntries(figureNames.map(name => [name, valueOf(name)]));
const ifAny = combine => values => values.some(Number.isFinite) ? combine(values.filter(Number.isFinite)) : null;
const total = ifAny(values => values.reduce((sum, value) => sum + value));
const maximum = ifAny(values => Math.max(...values));

/** Percentiles cannot be added, so that of the slowest member stands for all. */
function combined(parts) {
  const values = name => parts.map(part => part[name]);
  const byRequests = name => {
    const known = parts.filter(part => Number.isFinite(part[name]) && part.rate > 0);
    return known.length > 0 ? total(known.map(part => part[name] * part.rate)) / total(known.map(part => part.rate)) : null;
  };
  return { rate: total(values('rate')), errors: byRequests('errors'), mean_seconds: byRequests('mean_seconds'),
    p99_seconds: maximum(values('p99_seconds')), queue: total(values('queue')) };
}

function onClockOf(now, name, past) {
  const shift = Math.abs(now - past.now) > maxSkewSeconds ? now - past.now : 0;
  const isCurrent = past.now - past.times.at(-1) <= 3 * past.step_seconds + 5;
  const anomalies = past.anomalies.map(({ since, until, open, service, text }) =>
    ({ kind: 'anomaly', time: since, until: open ? past.times.at(-1) : until, subject: service, text }));
  return { ...past, name, isCurrent, times: past.times.map(time => time + shift),
    services: past.services.map(service => isCurrent ? service : { ...service, latest: figuresFrom(() => null) }),
    marks: [...past.marks, ...anomalies.filter(({ until }) => until >= past.times[0])]
      .map(mark => ({ ...mark, member: name, time: mark.time + shift, until: mark.until + shift })) };
}

/** Splits a response of /v1/past into the pasts of members, with this node's first, and the members that are missing. */
export function pastsOf({ node, members, ...own }) {
  const all = [{ name: node, past: own }, ...members];
  const hasFigures = ({ past }) => past?.times.length > 0;
  return {
    pasts: all.filter(hasFigures).map(({ name, past }) => onClockOf(own.now, name, past)),
    missing: all.filter(each => !hasFigures(each))
      .map(({ name, problem }) => ({ name, problem: problem ?? 'it has no figures yet, and reads them in each anomalies.step if anomalies.enabled is set' })),
  };
}

const worstFirst = (first, second) => second.latest.errors - first.latest.errors || second.highest.errors - first.highest.errors ||
  second.latest.queue - first.latest.queue || second.highest.p99_seconds - first.highest.p99_seconds;

/** The worst first. `highest` is that of any one member. */
export function servicesOf(pasts) {
  const parts = new Map();
  for (const service of pasts.flatMap(past => past.services)) parts.set(service.name, [...parts.get(service.name) ?? [], service]);
  return [...parts].map(([name, services]) => ({
    name,
    latest: combined(services.map(({ latest }) => latest)),
    highest: figuresFrom(figure => maximum(services.map(({ highest }) => highest[figure]))),
  })).sort(worstFirst);
}

/** Returns `times` and the `points` of a service, or undefined if no member has measured it. */
export function courseOf(name, pasts) {
  const sources = pasts.map(past => ({ ...past, points: past.services.find(service => service.name === name)?.points }))
    .filter(({ points }) => points);
  if (sources.length === 0) return undefined;
  // With half a step between two times, each point of each member still has one, so no peak is lost.
  const minGap = Math.min(...sources.map(source => source.step_seconds)) / 2;
  const times = sources.flatMap(source => source.times).sort((first, second) => first - second)
    .reduce((kept, time, index, all) => index === all.length - 1 || !(time - kept.at(-1) < minGap) ? [...kept, time] : kept, []);
  // A point describes the time since the one before. The last also stands for the step that has begun.
  const figuresAt = time => sources.filter(source => time >= source.times[0] && (source.isCurrent || time <= source.times.at(-1))).map(source => {
    const index = source.times.findIndex(end => end >= time);
    return figuresFrom(figure => source.points[figure].at(index));
  });
  const sums = times.map(time => combined(figuresAt(time)));
  return { times, points: figuresFrom(figure => sums.map(sum => sum[figure])) };
}

/** The services whose rollout has begun, advanced or ended within two steps of errors of the service `name`. */
function rolledOutAtErrorsOf(name, pasts) {
  const hasErrorsAt = time => pasts.some(({ services, times, step_seconds: step }) => services.find(service => service.name === name)
    ?.points?.errors.some((share, index) => share > 0 && Math.abs(times[index] - time) <= 2 * step));
  return new Set(pasts.flatMap(past => past.marks).filter(({ kind, time }) => kind === 'rollout' && hasErrorsAt(time)).map(({ subject }) => subject));
}

/**
 * The marks of a service, of the rollouts that may explain its errors, and of the nodes that have measured it, the latest first.
 * The empty name gives only those of the nodes.
 */
export function marksOf(name, pasts) {
  const suspects = rolledOutAtErrorsOf(name, pasts);
  const isAbout = subject => subject === name || ['/', '@'].some(sign => `${subject}/`.startsWith(`services/${name}${sign}`));
  const marks = pasts.flatMap(past => past.marks.filter(({ kind, subject }) => subject !== '' ? isAbout(subject) || (kind === 'rollout' && suspects.has(subject))
    : name === '' || (kind !== 'anomaly' && past.services.some(service => service.name === name))));
  // Each member notes the same rollout.
  const isRepeat = (mark, index) => mark.kind === 'rollout' &&
    marks.slice(0, index).some(other => other.text === mark.text && other.member !== mark.member && Math.abs(other.time - mark.time) < 30);
  return marks.filter((mark, index) => !isRepeat(mark, index)).sort((first, second) => second.time - first.time);
}
