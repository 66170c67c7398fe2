// The tab "Services": the last hour of each service and of the process, as this node has measured it.
import { requestJson } from './api.js';
import { badge, byId, element, muted, shape, table, update } from './dom.js';
import { counted, duration, rounded } from './numbers.js';
import { followView, linkTo, queryOf, withTraceLinks } from './page_address.js';

const plot = { left: 56, right: 262, top: 8, bottom: 108 };
const maxListedMarks = 8;
const tones = { rollout: 'rollout', anomaly: 'bad' };
const scaled = (factor, unit) => value => Number.isFinite(value) ? `${rounded(value * factor)}${unit}` : '–';
const [perSecond, inPercent, plain] = [scaled(1, '/s'), scaled(100, ' %'), scaled(1, '')];
const clock = (seconds, timeStyle = 'medium') => new Date(1000 * seconds).toLocaleTimeString('en-GB', { timeStyle });

/** The next number from 1, 2, 4, 6, 8, 10, 20, ..., whose half is round as well. */
function axisTop(highest) {
  if (!(highest > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(highest));
  return power * [1, 2, 4, 6, 8, 10, 20].find(factor => factor * power >= highest);
}

/** Draws `lines` of values over `times`. An unknown value leaves a gap. */
function chartCard(title, format, lines, { times, marks }) {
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
  return element('div', { class: 'card' }, muted(title), element('strong', {}, format(lines[0].at(-1))),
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

/** Those of a service and of the whole node, the latest first. The empty name gives only the latter. */
function marksOf(name, { marks, times }, incidents) {
  const isOwn = subject => subject === '' || subject === name || ['/', '@'].some(sign => `${subject}/`.startsWith(`services/${name}${sign}`));
  const anomalies = incidents.flatMap(({ open, until, anomalies: parts }) => parts.filter(({ service }) => service === name)
    .map(({ since, summary }) => ({ kind: 'anomaly', time: since, until: open ? times.at(-1) : until, text: summary })));
  return [...marks.filter(({ subject }) => isOwn(subject)), ...anomalies.filter(({ until }) => until >= times[0])]
    .sort((first, second) => second.time - first.time);
}

function showService(name, past, incidents, members) {
  const points = past.services.find(service => service.name === name)?.points;
  const marks = name ? marksOf(name, past, incidents) : [];
  const hosts = members.filter(({ services }) => services.includes(name)).map(member => member.name);
  const frame = { times: past.times, marks };
  update(byId('past-title'), name || 'No service has had a request', ' ', muted(hosts.length > 0 ? `runs on ${hosts.join(', ')}` : ''));
  update(byId('past-links'), ...!name ? [] : [linkTo('traces', { service: name, failed: true, last: '1h' }, 'Cause and failed traces'),
    linkTo('traces', { service: name }, 'All traces'), linkTo('rollouts', { service: name }, 'Versions')].filter(Boolean));
  update(byId('past-charts'), ...!points ? [muted(name ? 'This node has measured no request of it. See the page of a node that runs it.' : '')] : [
    chartCard('Requests', perSecond, [points.rate], frame),
    chartCard('Errors', inPercent, [points.errors], frame),
    chartCard('Latency: p99, and the mean in grey', duration, [points.p99_seconds, points.mean_seconds], frame),
    chartCard('Queue', plain, [points.queue], frame)]);
  // Restarts come in hundreds, and must not hide the one rollout that explains them.
  const restarts = marks.filter(({ kind }) => kind === 'restart').slice(0, 3);
  const listed = marks.filter(mark => mark.kind !== 'restart' || restarts.includes(mark)).slice(0, maxListedMarks);
  update(byId('past-marks'),
    ...listed.map(({ kind, time, text }) => element('li', {}, muted(clock(time)), ' ', badge(kind, tones[kind] ?? 'warn'), ' ', withTraceLinks(text))),
    ...marks.length > listed.length ? [element('li', {}, muted(`The charts have ${counted(marks.length - listed.length, 'more mark')}.`))] : []);
}

const worstFirst = (first, second) => second.latest.errors - first.latest.errors || second.highest.errors - first.highest.errors ||
  second.latest.queue - first.latest.queue || second.highest.p99_seconds - first.highest.p99_seconds;

function showServices(services, members) {
  const measured = new Set(services.map(({ name }) => name));
  const remote = [...new Set(members.flatMap(member => member.services))]
    .filter(name => !measured.has(name) && !name.includes('@')).sort(); // NAME@VERSION counts for NAME.
  const rows = [...services, ...remote.map(name => ({ name, latest: {}, highest: {} }))]
    .filter(({ name }) => name.toLowerCase().includes(byId('past-filter').value.toLowerCase()));
  update(byId('past-services'), table(['Service', 'Requests', 'Errors', 'p99', 'Queue', 'Most errors in the hour', 'Highest p99', 'Members'],
    rows.map(({ name, latest, highest }) => [
      linkTo('past', { service: name }, name), perSecond(latest.rate), latest.errors > 0 ? badge(inPercent(latest.errors), 'bad') : inPercent(latest.errors),
      duration(latest.p99_seconds), plain(latest.queue), inPercent(highest.errors), duration(highest.p99_seconds),
      members.filter(member => member.services.includes(name)).map(member => member.name).join(', ')])));
}

// Each rejection is a line in the node's log, so a token that may not see the keys is tried only once.
const rejectedTokens = new Set([null]);

async function showKeys() {
  const token = sessionStorage.getItem('token');
  byId('past-keys-section').hidden = false;
  if (rejectedTokens.has(token)) return update(byId('past-keys'), muted('They need the token of an operator.'));
  try {
    const { keys } = await requestJson('v1/cluster/keys', { asksForToken: false });
    update(byId('past-keys'), table(['Service', 'Key', 'Failures', 'Last error', 'Waiting', 'Busy'], keys.map(each => [
      each.service, each.key, each.failures, each.failures > 0 ? each.last_error : '', each.waiting, duration(each.busy_ms / 1000)])));
  } catch (error) {
    if ([401, 403].includes(error.status)) rejectedTokens.add(token);
    update(byId('past-keys'), muted(error.status === 404 ? 'This node has no keyed services.' : `They are not known: ${error.message}.`));
  }
}

// A program without the module "cluster" does not have the path, and is asked only once.
let hasCluster = true;
const requestMembers = async () => !hasCluster ? [] : requestJson('v1/cluster').then(({ members }) => members, error => {
  if (error.status !== 404) throw error;
  hasCluster = false;
  return [];
});

const refresh = followView('past', 5000, async ({ service }) => {
  const requestPast = name => requestJson(`v1/past?${queryOf({ service: name })}`);
  let past = await requestPast(service);
  if (past.times.length === 0) return 'The node has no figures yet. It reads them once in each anomalies.step, if anomalies.enabled is set.';
  const name = service || past.services.sort(worstFirst)[0]?.name || '';
  if (name && !service) past = await requestPast(name);
  const [{ incidents }, members] = await Promise.all([requestJson('v1/anomalies'), requestMembers()]);
  showService(name, past, incidents, members);
  showServices(past.services.sort(worstFirst), members);
  const frame = { times: past.times, marks: marksOf('', past, incidents) };
  update(byId('past-process'), chartCard('Processor, in cores', plain, [past.cores], frame),
    chartCard('Resident memory', scaled(1, ' MiB'), [past.memory_bytes.map(bytes => bytes === null ? null : bytes / 2 ** 20)], frame));
  if (hasCluster) await showKeys();
  return past.omitted_services > 0 ? `The node has no room for the figures of ${counted(past.omitted_services, 'more service')}.` : '';
});

byId('past-filter').oninput = refresh;
