// The tab "Services": the last hour of each service in the whole cluster, and of each member.
import { requestJson } from './api.js';
import { mayOrder } from './caller.js';
import { isInternal, requestCluster, servicesOfProgram } from './cluster.js';
import { courseOf, marksOf, pastsOf, servicesOf } from './cluster_past.js';
import { badge, byId, element, muted, table, update } from './dom.js';
import { clock, counted, duration, rounded, someOf } from './numbers.js';
import { followView, linkTo, queryOf, withTraceLinks } from './page_address.js';
import { chartCard } from './time_chart.js';

const maxListedMarks = 8;
const tones = { start: 'start', rollout: 'rollout', anomaly: 'bad' };
const scaled = (factor, unit) => value => Number.isFinite(value) ? `${rounded(value * factor)}${unit}` : '–';
const [perSecond, inPercent, plain, mebibytes] = [scaled(1, '/s'), scaled(100, ' %'), scaled(1, ''), scaled(1, ' MiB')];
const inMebibytes = bytes => Number.isFinite(bytes) ? bytes / 2 ** 20 : null;

const figureHeadings = ['Requests', 'Errors', 'p99', 'Queue'];
const figureCells = ({ rate, errors, p99_seconds: p99, queue } = {}) =>
  [perSecond(rate), errors > 0 ? badge(inPercent(errors), 'bad') : inPercent(errors), duration(p99), plain(queue)];

function showMarks(marks, namesMembers) {
  // Restarts come in hundreds, and must not hide the one rollout that explains them.
  const restarts = marks.filter(({ kind }) => kind === 'restart').slice(0, 3);
  const listed = marks.filter(mark => mark.kind !== 'restart' || restarts.includes(mark)).slice(0, maxListedMarks);
  update(byId('past-marks'),
    ...listed.map(({ kind, time, text, member }) => element('li', {}, muted(clock(time)), ' ', badge(kind, tones[kind] ?? 'warn'), ' ',
      withTraceLinks(text), namesMembers && kind !== 'rollout' && muted(` on ${member}`))),
    ...marks.length > listed.length ? [element('li', {}, muted(`The charts have ${counted(marks.length - listed.length, 'more mark')}.`))] : []);
}

function showService(name, { pasts, member, hostsOf }) {
  const course = courseOf(name, pasts);
  const marks = name ? marksOf(name, pasts) : [];
  const frame = { times: course?.times, marks, isCurrent: pasts.some(past => past.isCurrent) };
  const place = member ? `only on ${member}` : hostsOf(name).length > 0 && `runs on ${someOf(hostsOf(name))}`;
  update(byId('past-title'), name || 'No service has had a request', ' ', muted(place || ''));
  update(byId('past-links'), ...[member && linkTo('past', { service: name }, 'All members'),
    ...!name ? [] : [linkTo('traces', { service: name, failed: true, last: '1h' }, 'Cause and failed traces'),
      linkTo('traces', { service: name }, 'All traces'), linkTo('rollouts', { service: name }, 'Versions')]].filter(Boolean));
  update(byId('past-charts'), ...!course ? [muted(name ? 'No member that is included has measured a request of it.' : '')] : [
    chartCard('Requests', perSecond, [course.points.rate], frame),
    chartCard('Errors', inPercent, [course.points.errors], frame),
    chartCard(pasts.length > 1 ? 'Latency: worst p99, mean in grey' : 'Latency: p99, mean in grey', duration,
      [course.points.p99_seconds, course.points.mean_seconds], frame),
    chartCard('Queue', plain, [course.points.queue], frame)]);
  showMarks(marks, pasts.length > 1);
}

function showMembers(service, pasts) {
  byId('past-members-section').hidden = pasts.length < 2;
  update(byId('past-members-title'), 'Members ', muted(service && `with the latest figures of ${service}`));
  update(byId('past-members'), table(['Member', ...figureHeadings, 'Processor, in cores', 'Memory'], pasts.map(past => [
    linkTo('past', { service, member: past.name }, past.name), ...figureCells(past.services.find(({ name }) => name === service)?.latest),
    plain(past.isCurrent && past.cores.at(-1)), mebibytes(past.isCurrent && inMebibytes(past.memory_bytes.at(-1)))])));
}

function showProcess(past) {
  byId('past-process-section').hidden = !past;
  if (!past) return;
  const frame = { ...past, marks: marksOf('', [past]) };
  update(byId('past-process-title'), `The process of ${past.name}`);
  update(byId('past-process'), chartCard('Processor, in cores', plain, [past.cores], frame),
    chartCard('Resident memory', mebibytes, [past.memory_bytes.map(inMebibytes)], frame));
}

let serviceRows = [];

function showServices() {
  const rows = serviceRows.filter(({ name }) => name.toLowerCase().includes(byId('past-filter').value.toLowerCase()));
  update(byId('past-services'), table(['Service', ...figureHeadings, 'Highest errors', 'Highest p99', 'Members'],
    rows.map(({ name, latest, highest = {}, member, hosts }) => [
      linkTo('past', { service: name, member }, name), ...figureCells(latest), inPercent(highest.errors), duration(highest.p99_seconds), someOf(hosts)])));
}

// Each rejection is a line in the node's log, so only those ask who may.
async function keysView() {
  if (!mayOrder()) return muted('They need the token of an operator.');
  try {
    const { keys } = await requestJson('v1/cluster/keys', { asksForToken: false });
    return table(['Service', 'Key', 'Failures', 'Last error', 'Waiting', 'Busy'], keys.map(each => [
      each.service, each.key, each.failures, each.failures > 0 ? each.last_error : '', each.waiting, duration(each.busy_ms / 1000)]));
  } catch (error) {
    return muted(error.status === 404 ? 'This node has no keyed services.' : `They are not known: ${error.message}.`);
  }
}

function gapsText({ pasts, missing }, member) {
  const reasons = [...new Set(missing.map(({ problem }) => problem))];
  const isUnknown = member && ![...pasts, ...missing].some(({ name }) => name === member);
  return [
    isUnknown && `There is no member ${member}.`,
    ...reasons.map(reason => `Not included: ${someOf(missing.filter(({ problem }) => problem === reason).map(({ name }) => name))} (${reason}).`),
    ...pasts.filter(past => !past.isCurrent).map(past => `The figures of ${past.name} end at ${clock(past.times.at(-1))}.`),
    ...pasts.filter(past => past.omitted_services > 0).map(past => `${past.name} has no room for the figures of ${counted(past.omitted_services, 'more service')}.`),
  ].filter(Boolean).join(' ');
}

const listedServices = pasts => servicesOf(pasts).filter(({ name }) => !isInternal(name));

let worstService = ''; // It seldom changes, so one request is enough most of the time.
const rememberWorst = pasts => { worstService = listedServices(pasts)[0]?.name ?? ''; };

followView('past', 5000, async ({ service, member }) => {
  const requestPasts = async name => {
    const response = await requestJson(`v1/past?${queryOf({ service: name, members: true })}`);
    const all = pastsOf(response);
    return { all, self: response.node, pasts: all.pasts.filter(past => !member || past.name === member) };
  };
  let name = service || worstService;
  let [found, cluster] = await Promise.all([requestPasts(name), requestCluster()]);
  if (!service) rememberWorst(found.pasts);
  if (!service && name !== worstService) found = await requestPasts(name = worstService);
  const { all, self, pasts } = found;
  const members = cluster?.members ?? [];
  const hostsOf = wanted => members.filter(each => each.services.includes(wanted)).map(each => each.name);
  const measured = listedServices(pasts);
  const others = [...new Set(members.filter(each => !member || each.name === member).flatMap(servicesOfProgram))]
    .filter(other => !other.includes('@') && !measured.some(each => each.name === other)).sort(); // NAME@VERSION counts for NAME.
  serviceRows = [...measured, ...others.map(other => ({ name: other }))].map(row => ({ ...row, member, hosts: hostsOf(row.name) }));
  showService(name, { pasts, member, hostsOf });
  showMembers(name, all.pasts);
  showServices();
  showProcess(pasts.find(past => past.name === (member || self)));
  byId('past-keys-section').hidden = !cluster;
  if (cluster) update(byId('past-keys'), await keysView());
  return gapsText(all, member);
});

byId('past-filter').oninput = showServices;
