// The tab "Traces": the root cause, a map of the services, a search for traces, and the waterfall of one.
import { requestJson } from './api.js';
import { badge, byId, element, muted, shape, table, update } from './dom.js';
import { clock, counted, duration, moment } from './numbers.js';
import { addressOf, followView, linkTo, queryOf, viewParameters } from './page_address.js';

const box = { width: 170, height: 40, stepX: 220, stepY: 54 };
const ask = (path, parameters) => requestJson(`v1/traces${path}?${queryOf(parameters)}`, { timeoutMs: 15000 });
const took = milliseconds => duration(milliseconds / 1000);

// A lost or restarted member is a cause even if the others have taken its calls. Red is for what callers have felt.
const hasHarmed = suspect => suspect.cause && suspect.failed_requests + suspect.slow_requests > 0;

const period = suspect => `Since ${moment(suspect.since_ms)}${suspect.has_start ? '' : ' or earlier'}; ` +
  `${suspect.over ? 'ended' : 'last seen'} ${moment(suspect.last_seen_ms)}.`;

const timesTable = times => table(['Where the time goes', 'Part', 'Per request'],
  times.map(({ where, ratio, mean_ms: mean }) => [where, `${Math.round(100 * ratio)} %`, took(mean)]));

const suspectItem = (suspect, summary) => element('li', {},
  element(suspect.evidence === summary ? 'strong' : 'span', {}, suspect.evidence), ' ',
  hasHarmed(suspect) ? badge('cause', 'bad') : badge(suspect.cause ? 'no request harmed' : 'minor', 'warn'), ' ',
  hasHarmed(suspect) && suspect.path.length > 1 && muted(`It spread as ${suspect.path.join(' → ')}.`),
  suspect.cause && element('div', {}, muted(period(suspect))));

const causeParts = ({ summary, suspects, known, comparison, times, baseline_traces: healthy }) => [
  ...suspects[0]?.evidence === summary ? [] : [element('p', {}, element('strong', {}, summary))],
  element('ol', {}, suspects.map(suspect => suspectItem(suspect, summary))),
  ...comparison ? [element('p', {}, muted(comparison))] : [],
  ...comparison && times.length > 0 && !(known && healthy > 0) ? [timesTable(times)] : []];

/** Each service stands to the right of its callers, as far as circles allow. */
function layOut(links) {
  const services = new Map(links.flatMap(({ caller, callee }) => [caller, callee]).filter(name => name !== '')
    .map(name => [name, { name, column: 0, calls: 0, failed: 0 }]));
  const push = (name, column, callers) => {
    const service = services.get(name);
    if (callers.includes(name) || (service.isPlaced && service.column >= column)) return;
    Object.assign(service, { column, isPlaced: true });
    for (const link of links) if (link.caller === name) push(link.callee, column + 1, [...callers, name]);
  };
  for (const { caller, callee, calls, failed } of links) {
    if (caller === '') push(callee, 0, []);
    services.get(callee).calls += calls;
    services.get(callee).failed += failed;
  }
  const rows = [];
  for (const service of services.values()) {
    rows[service.column] = (rows[service.column] ?? -1) + 1;
    Object.assign(service, { x: 2 + service.column * box.stepX, y: 2 + rows[service.column] * box.stepY });
  }
  return services;
}

function serviceMap(links, causes) {
  if (links.length === 0) return muted('No trace is kept yet.');
  const services = layOut(links);
  const calls = links.filter(({ caller }) => caller !== '');
  const line = ({ caller, callee, calls: count, failed }) => {
    const [from, to] = [services.get(caller), services.get(callee)];
    const [x, y, endY] = [from.x + box.width, from.y + box.height / 2, to.y + box.height / 2];
    return shape('path', { d: `M${x} ${y}C${x + 40} ${y} ${to.x - 40} ${endY} ${to.x} ${endY}`, class: failed > count / 50 ? 'failing' : '' });
  };
  const node = ({ name, x, y, calls: count, failed }) => shape('g', {},
    shape('title', {}, name),
    shape('rect', { x, y, width: box.width, height: box.height, rx: 6, class: causes.includes(name) ? 'cause' : '' }),
    shape('text', { x: x + 8, y: y + 16 }, name.length > 21 ? `${name.slice(0, 20)}…` : name),
    shape('text', { x: x + 8, y: y + 32, class: 'figures' }, `${counted(Math.round(count), 'call')}, ${Math.round(failed)} failed`));
  const all = [...services.values()];
  const size = { width: Math.max(...all.map(({ x }) => x)) + box.width + 44, height: Math.max(...all.map(({ y }) => y)) + box.height + 2 };
  const label = calls.map(({ caller, callee }) => `${caller} calls ${callee}`).join(', ') || all[0].name;
  return shape('svg', { class: 'service-map', role: 'img', 'aria-label': label, ...size }, calls.map(line), all.map(node));
}

function waterfall(spans) {
  const start = Math.min(...spans.map(span => span.start_ms));
  const length = Math.max(1e-6, ...spans.map(span => span.start_ms + span.duration_ms - start));
  const bar = span => shape('svg', { class: 'waterfall-bar', role: 'img', 'aria-label': `from ${took(span.start_ms - start)}` },
    shape('rect', {
      x: `${Math.min(99.6, 100 * (span.start_ms - start) / length)}%`, width: `${Math.max(0.4, 100 * span.duration_ms / length)}%`,
      height: '100%', rx: 2, class: span.error ? 'failed' : span.critical_ms > 0 ? 'critical' : '' }));
  return table(['Span', 'Took', 'When (blue: critical path)', 'Notes'], spans.map(span => [
    element('span', { title: Object.entries(span.attributes).map(entry => entry.join(' = ')).join('\n') },
      '    '.repeat(Math.min(span.depth, 12)) + span.title),
    took(span.duration_ms), bar(span), span.notes]));
}

const exceptionItem = ({ service, node, title, exception }) => element('div', { class: 'card' },
  element('strong', {}, `${service}${node && ` on ${node}`}, ${title}`), element('div', { class: 'verbatim' }, exception));

function exceptionParts({ id, spans, hides_exceptions: isHidden }) {
  if (isHidden) return spans.some(span => span.error) ? [element('p', {}, muted('Exceptions are shown only with the token of an operator.'))] : [];
  const items = spans.filter(span => span.exception).map(exceptionItem);
  return items.length === 0 ? [] : [
    element('div', { class: 'title-row' }, element('h3', {}, 'Exceptions and errors'), linkTo('log', { trace: id }, 'Warnings of this trace')), ...items];
}

const outcome = ({ error, failed_spans: failed }) =>
  error ? badge(error, 'bad') : failed > 0 ? badge('inner error', 'warn') : badge('ok', 'good');

const form = byId('traces-search');
let shownId;

/** Returns why the trace is not shown, if it is not: an old link must still lead to the others. */
async function showTrace(id) {
  if (id !== shownId) byId('traces-chosen').hidden = true;
  const isNew = byId('traces-chosen').hidden;
  shownId = id;
  if (!id) return '';
  try {
    const trace = await ask('/show', { id });
    byId('traces-chosen').hidden = false;
    update(byId('traces-title'), `Trace ${id} `, muted(counted(trace.span_count, 'span')));
    update(byId('traces-waterfall'), waterfall(trace.spans));
    update(byId('traces-exceptions'), ...exceptionParts(trace));
    if (isNew) byId('traces-title').focus();
    return '';
  } catch (error) {
    if (error.status !== 400) throw error;
    return `The trace cannot be shown: ${error.message}.`;
  }
}

// The requests follow each other, since each takes one of the node's two threads for its status.
const refresh = followView('traces', 10000, async ({ id, service, last, failed, slower_than: slowerThan }) => {
  const traceProblem = await showTrace(id);
  const { traces, matches } = await ask('', { service, last, failed, slower_than: slowerThan });
  const choose = trace => location.assign(addressOf('traces', { ...viewParameters(), id: trace.id }));
  update(byId('traces-matches'), `${traces.length} of ${matches}`);
  update(byId('traces-list'), table(['Request', 'Start', 'Took', 'Spans', 'Outcome'], traces.map(trace => [
    element('button', { type: 'button', onclick: () => choose(trace) }, trace.name),
    clock(trace.start_ms / 1000), took(trace.duration_ms), trace.spans, outcome(trace)])));
  const cause = await ask('/why', { service, last });
  update(byId('traces-cause'), ...causeParts(cause));
  const { links } = await ask('/map', { service, last });
  update(byId('traces-map'), serviceMap(links, cause.suspects.filter(hasHarmed).map(suspect => suspect.service)));
  const missing = cause.missing_members;
  return [traceProblem, missing.length > 0 && `The spans of ${missing.join(', ')} are missing.`].filter(Boolean).join(' ');
});

function fillForm() {
  const parameters = viewParameters();
  for (const name of ['service', 'last', 'slower_than', 'id']) form.elements[name].value = parameters[name] ?? '';
  form.elements.failed.checked = parameters.failed === 'true';
}

form.onsubmit = event => {
  event.preventDefault();
  const address = addressOf('traces', Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, value.trim()])));
  if (address === location.hash) refresh();
  else location.assign(address);
};
window.addEventListener('hashchange', fillForm);
fillForm();
