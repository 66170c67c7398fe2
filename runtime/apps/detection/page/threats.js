// The tab "Threats": the incidents and the stories of hosts in the node's inputs, and those in a recording.
import { requestJson } from './api.js';
import { badge, byId, element, muted, shape, table, update } from './dom.js';
import { counted, rounded } from './numbers.js';
import { followView, linkTo, queryOf, viewParameters } from './page_address.js';

const maxShown = 200;
const utc = seconds => new Date(1000 * seconds).toISOString().slice(0, 19).replace('T', ' ');
const host = (address, hasMore) => hasMore ? `${address} and others` : address;
const scrolling = (label, content) => element('div', { class: 'scrolls', tabindex: 0, role: 'group', 'aria-label': label }, content);
const measured = ({ name, value, threshold, usual }) => element('div', {},
  [`${name} ${value ?? 'unknown'}`, threshold !== null && `threshold ${threshold}`, usual !== null && `usual ${usual}`].filter(Boolean).join(', '));

const signed = (value, digits = 2) => `${value < 0 ? '' : '+'}${value.toFixed(digits)}`;
const query = () => `?explain=${byId('threats-explain').checked}`;

function contributionBar(value, scale) {
  const width = 50 * Math.abs(value) / scale;
  return shape('svg', { class: value < 0 ? 'against' : 'in-favour', 'aria-hidden': 'true' },
    shape('rect', { x: `${value < 0 ? 50 - width : 50}%`, width: `${width}%`, height: '100%' }));
}

function decisionView({ detector, explanation: decision }) {
  if (decision.missing) return element('p', { class: 'muted' }, `The model ${detector} is not explained: ${decision.missing}.`);
  const [named, others] = [decision.features.slice(0, 8), decision.features.slice(8)];
  const rows = named.map(({ name, value, contribution }) => [`${name} = ${value === null ? 'unknown' : rounded(value)}`, contribution]);
  if (others.length > 0) rows.push(['all other features', others.reduce((sum, each) => sum + each.contribution, 0)]);
  const totals = [['expected', signed(decision.expected), ''], ['in all', signed(decision.value), '']];
  const scale = Math.max(1e-9, ...rows.map(([, value]) => Math.abs(value)));
  return element('div', {}, element('h3', {}, `What the model ${detector} looked at`), element('p', {}, decision.reasons.join(' ')),
    element('div', { class: 'columns' },
      scrolling('Features', table(['Feature', decision.output, 'Against and for'],
        rows.map(([name, value]) => [name, signed(value), contributionBar(value, scale)]).concat(totals))),
      element('div', {}, table(['Part', 'Confidence'], decision.confidence_parts.map(part => [part.name, `${signed(100 * part.contribution, 1)} %`])))));
}

function explanationView({ explanation: { missing, reasons, path }, evidence }) {
  if (missing) return element('p', { class: 'muted' }, `Not explained: ${missing}.`);
  return element('div', {}, element('h3', {}, 'The vote'), element('p', {}, reasons.join(' ')),
    scrolling('Path', table(['Step', 'Passed on'], path.map(({ step, passed }) => [step, passed]))),
    evidence.filter(each => each.explanation).map(decisionView));
}

/** `position` turns a time into percent of the time line. */
function incidentView(incident, position, expanded) {
  const key = incident.file + incident.id;
  const start = position(incident.first_seen);
  return element('details', { class: 'incident', 'data-key': key, ...expanded.has(key) && { open: '' } },
    element('summary', {},
      badge(incident.severity, ['high', 'critical'].includes(incident.severity) ? 'bad' : 'warn'), ' ',
      element('strong', {}, incident.kind.replace('_', ' ')),
      ` from ${host(incident.source, incident.more_sources)} to ${host(incident.target, incident.more_targets)} `,
      muted(`${utc(incident.first_seen)} to ${utc(incident.last_seen)} UTC, ${counted(incident.flows, 'flow')}${incident.open ? ', open' : ''}`),
      shape('svg', { 'aria-hidden': 'true' }, shape('rect', { x: `${start}%`, width: `${position(incident.last_seen) - start + 1}%`, height: '100%' }))),
    scrolling('Evidence', table(['Engine', 'Detector', 'Finding', 'Measured'], incident.evidence.map(each => [
      each.engine, each.detector, each.summary, each.measurements.map(measured)]))),
    scrolling('Example flows', table(['Start', 'From', 'To', 'Protocol', 'Community ID'], incident.examples.map(each => [
      utc(each.start), `${each.source} port ${each.source_port}`, `${each.target} port ${each.target_port}`,
      `${each.transport} ${each.protocol}`, each.community_id]))),
    incident.explanation && explanationView(incident),
    element('p', {}, 'To silence it, add this to detection.silences: ', element('code', {}, incident.silence)));
}

// Malware is a verdict, which only an alert gives.
const kindOf = sign => sign.kind === 'malware' && sign.incident === null ? 'traffic' : sign.kind.replace('_', ' ');

function signView(sign, subject) {
  const isSource = sign.source === subject;
  const peer = isSource ? sign.target : sign.source;
  return element('li', { class: sign.incident ? 'alerts' : undefined },
    element('div', {}, muted(utc(sign.first_seen)), ' ', element('strong', {}, kindOf(sign)), isSource ? ' to ' : ' from ',
      linkTo('threats', { host: peer }, peer), isSource && Boolean(sign.target_name) && ` (${sign.target_name})`,
      sign.more_peers && sign.host === subject && ' and others',
      utc(sign.last_seen) !== utc(sign.first_seen) && muted(`, until ${utc(sign.last_seen)}`), ' ', sign.incident !== null && badge('in an alert', 'bad')),
    element('div', {}, sign.summary),
    element('div', { class: 'muted' }, `${sign.engine} ${sign.detector}`,
      sign.measurements.slice(0, 1).map(({ name, value, threshold }) => `: ${name} ${value ?? 'unknown'}${threshold === null ? '' : `, limit ${threshold}`}`),
      sign.points > 0 && `; adds ${sign.points.toFixed(2)}`));
}

const storyView = (story, isOpen) => element('details', { class: 'story', ...isOpen && { open: '', 'data-opens': '' } },
  element('summary', {}, badge(story.alert ? 'alert' : 'no alert', story.alert ? 'bad' : 'warn'), ' ', element('strong', {}, story.host),
    ` score ${story.score.toFixed(2)} `, muted([...new Set(story.signs.filter(each => each.points > 0).map(kindOf))].join(', '))),
  element('ol', {}, story.signs.map(each => signView(each, story.host))),
  element('p', {}, linkTo('threats', { host: story.host }, `Only the story of ${story.host}`)));

/** `chosen` is the host that the address names, if any. */
function showStories(parent, { hosts, host_count: count }, chosen) {
  update(parent, element('h3', {}, chosen ? `The story of ${chosen}` : 'The story of each host'),
    element('p', {}, chosen ? linkTo('threats', {}, 'All hosts')
      : `Hosts with signs: ${count}${count > hosts.length ? `, of which the first ${hosts.length} are shown` : ''}. Times are UTC.`),
    ...hosts.map((each, rank) => storyView(each, rank < 3)),
    ...chosen && hosts.length === 0 ? [muted('No story of it is at hand.')] : []);
}

let recordedStories;

// The response has the first hosts of a recording. Of any other, it has what these did to it.
function showRecordedStories() {
  if (!recordedStories) return update(byId('threats-found-hosts'));
  const { host: chosen } = viewParameters();
  const { hosts } = recordedStories;
  const signs = hosts.flatMap(each => each.signs.filter(sign => sign.host === each.host && [sign.source, sign.target].includes(chosen)))
    .map(sign => ({ ...sign, points: 0 })).sort((left, right) => left.first_seen - right.first_seen);
  const told = hosts.find(each => each.host === chosen) ?? (signs.length > 0 && { host: chosen, score: 0, signs });
  showStories(byId('threats-found-hosts'), chosen ? { hosts: told ? [told] : [] } : recordedStories, chosen);
}

function sinceStartNote() {
  const links = [linkTo('findings', {}, 'Findings'), linkTo('alerts', {}, 'Alerts')].filter(Boolean);
  return element('p', { class: 'muted' }, "This tab shows the incidents since this node's start.",
    links.flatMap((link, index) => [index === 0 ? ' For earlier ones, see ' : ' and ', link]), links.length > 0 && '.');
}

function show(parent, origin, report, ...notes) {
  const incidents = report.incidents.slice(0, maxShown);
  const count = report.incident_count ?? report.incidents.length;
  const first = Math.min(...incidents.map(each => each.first_seen));
  const length = Math.max(1, ...incidents.map(each => each.last_seen - first));
  const expanded = new Set([...parent.querySelectorAll('details[open]')].map(each => each.dataset.key));
  const dropped = Object.entries(report.dropped).filter(([, number]) => number > 0).map(([reason, number]) => `${reason}: ${number}`);
  const waiting = report.waiting_sets > 0 && `${counted(report.waiting_sets, 'set')} waiting for a template`;
  update(parent,
    element('p', {}, `Incidents in ${counted(report.records, 'record')} of ${origin}: ${count}${count > maxShown ? `, of which ${maxShown} are shown` : ''}.`),
    ...notes,
    element('p', { class: 'notice' }, report.problems.join('; ') || undefined),
    element('p', { class: 'muted' }, [...dropped, waiting, report.last_rejection].filter(Boolean).join('; ')),
    ...incidents.map(each => incidentView(each, time => 99 * (time - first) / length, expanded)),
    ...report.engines.length === 0 ? [] : [scrolling(`Engines for ${origin}`, table(['Engine', 'Suspicions', 'Abstentions'],
      report.engines.map(each => [each.name, each.suspicions, each.abstentions])))]);
}

const refresh = followView('threats', 2000, async ({ host: chosen }) => {
  showRecordedStories();
  const report = await requestJson(`v1/threats${query()}`);
  if (report.inputs.length === 0) return update(byId('threats-live'), muted('This node has no input. Set detection.netflow, detection.logs or detection.topic.'));
  show(byId('threats-live'), report.inputs.join(' and '), report, sinceStartNote());
  showStories(byId('threats-live-hosts'), await requestJson(`v1/threats/hosts?${queryOf({ host: chosen })}`), chosen);
});

async function detect() {
  const input = byId('threats-file');
  const [file] = input.files;
  if (!file) return;
  input.disabled = byId('threats-explain').disabled = true;
  update(byId('threats-found'));
  recordedStories = undefined;
  byId('threats-progress').textContent = `Reading ${file.name} ...`;
  try {
    const headers = { 'Content-Type': 'application/octet-stream' };
    const report = await requestJson(`v1/detect${query()}`, { method: 'POST', headers, body: file, timeoutMs: 120000 });
    show(byId('threats-found'), file.name, report);
    recordedStories = report.stories;
    byId('threats-progress').textContent = '';
  } catch (error) {
    byId('threats-progress').textContent = error.message;
  }
  showRecordedStories();
  byId('threats-file').disabled = byId('threats-explain').disabled = false;
}

byId('threats-file').addEventListener('change', detect);
byId('threats-explain').addEventListener('change', () => Promise.all([refresh(), detect()]));
