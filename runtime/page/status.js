// The view "Status".
import { request, requestJson } from './api.js';
import { sparkline } from './chart.js';
import { requestCluster, showCluster, showPendingWork } from './cluster.js';
import { badge, byId, element, muted, needsOperator, table, update } from './dom.js';
import { increase, labelValues, parseMetrics, quantile, sum } from './metrics.js';
import { duration, percent, rounded } from './numbers.js';
import { supervisionTree } from './tree.js';
import { requestAlertProblems, showWorstState } from './worst_state.js';

const maxReadings = 90;
const tones = { healthy: 'good', ok: 'good', closed: 'good', unhealthy: 'bad', violated: 'bad', open: 'bad', forced_open: 'bad' };
const stateBadge = state => badge(state, tones[state] ?? 'warn');

const readings = [];
let previousScrape;

function readTraffic(before, after) {
  const rate = labels => ['troupe_requests_total', 'troupe_service_requests_total']
    .reduce((total, name) => total + increase(before.samples, after.samples, name, labels), 0) / (after.time - before.time);
  // These histograms have different buckets and cannot be added, so the slowest one is shown.
  const latency = fraction => Math.max(...['troupe_http_request_seconds', 'troupe_request_seconds', 'troupe_service_seconds']
    .map(name => quantile(before.samples, after.samples, name, fraction)).filter(Number.isFinite));
  return { requests: rate({}), failed: rate({ outcome: 'failed' }), median: latency(0.5), tail: latency(0.99) };
}

function tile(title, key, format) {
  const values = readings.map(reading => reading[key]);
  return element('div', { class: 'card' }, muted(title), element('strong', {}, format(values.at(-1))),
    sparkline(values, `In the last minutes at most ${format(Math.max(...values))}`));
}

function showTraffic(samples) {
  const scrape = { samples, time: performance.now() / 1000 };
  if (previousScrape) readings.push(readTraffic(previousScrape, scrape));
  if (readings.length > maxReadings) readings.shift();
  previousScrape = scrape;
  update(byId('tiles'), tile('Requests per second', 'requests', rounded), tile('Failed per second', 'failed', rounded),
    tile('Median latency', 'median', duration), tile('99th percentile', 'tail', duration));
}

function forecast({ state, exhaustion }) {
  if (state === 'violated') return 'is exhausted';
  if (exhaustion.p50_seconds === null) return muted('lasts');
  return `ends in about ${duration(exhaustion.p50_seconds)} (${Math.round(100 * exhaustion.probability)} % likely)`;
}

const objectivesTable = objectives => table(
  ['Objective', 'State', 'Good', 'Target', 'Error budget spent', 'Burn rate', 'Forecast of the budget'],
  objectives.map(status => [
    element('span', { title: status.objective.says }, status.name),
    stateBadge(status.silent ? 'no data' : status.state),
    percent(status.good + status.bad > 0 ? status.compliance : NaN),
    `${percent(status.objective.target)} of ${duration(status.objective.window_seconds)}`,
    [element('meter', { value: status.budget_spent, low: 0.5, high: 0.9, optimum: 0, 'aria-hidden': true }), percent(status.budget_spent)],
    `${rounded(status.page.long)} ×`,
    forecast(status),
  ]));

async function orderBreaker(dependency, order) {
  if (order === 'force_open' && !confirm(`Reject all calls to ${dependency} until its breaker is reset?`)) return;
  try {
    showBreakers(await requestJson(`v1/breakers/order?${new URLSearchParams({ dependency, order })}`, { method: 'POST' }));
    update(byId('order-error'));
  } catch (error) {
    update(byId('order-error'), `The order for ${dependency} failed: ${error.message}.`);
  }
}

function showBreakers({ breakers }) {
  const buttons = dependency => Object.entries({ force_open: 'Open', force_closed: 'Close', reset: 'Reset' }).map(
    ([order, text]) => element('button', { 'aria-label': `${text} ${dependency}`, onclick: () => orderBreaker(dependency, order) }, text));
  update(byId('breakers'), table(['Dependency', 'State', 'Failed', 'Slow', 'Action'], breakers.map(breaker => [
    breaker.dependency, stateBadge(breaker.connected ? breaker.state : 'not connected'),
    percent(breaker.failure_rate), percent(breaker.slow_rate),
    [element('div', { class: 'buttons for-operators' }, buttons(breaker.dependency)), needsOperator()],
  ])));
}

// A router counts only the crashes during a job. The tree also knows of workers that were idle when they ended.
const queuesTable = (samples, entries) => table(['Router', 'Waiting', 'At workers', 'Workers', 'Restarts'],
  labelValues(samples, 'troupe_router_waiting', 'router').map(router => {
    const figure = name => sum(samples, `troupe_router_${name}`, { router });
    const restarts = entries.filter(({ path }) => path.startsWith(`${router}/`)).reduce((total, entry) => total + entry.restarts, 0);
    return [router, ...['waiting', 'in_flight', 'workers'].map(figure), Math.max(restarts, figure('crashes_total'))];
  })
    .sort(([, firstWaiting], [, secondWaiting]) => secondWaiting - firstWaiting));

export async function refreshStatus() {
  try {
    const [metrics, health, tree, sla, breakers, cluster, alertProblems] = await Promise.all([
      request('metrics').then(response => response.text()),
      ...['health', 'v1/tree', 'v1/sla', 'v1/breakers'].map(path => requestJson(path)),
      requestCluster(), requestAlertProblems()]);
    const samples = parseMetrics(metrics);
    if (cluster) showCluster(cluster);
    showWorstState({ node: cluster?.self ?? health.node, health, isReady: sum(samples, 'troupe_ready') === 1, members: cluster?.members, alertProblems });
    showPendingWork(samples);
    showTraffic(samples);
    showBreakers(breakers);
    update(byId('objectives'), objectivesTable(sla.objectives));
    update(byId('queues'), queuesTable(samples, tree.entries));
    update(byId('tree'), supervisionTree(tree.entries));
    update(byId('status-error'));
    byId('status-view').classList.remove('stale');
  } catch (error) {
    document.title = 'Troupe: unknown';
    update(byId('node-state'), badge('unknown', 'bad'), ' ', error.message);
    update(byId('status-error'), `The status is not up to date: ${error.message}.`);
    byId('status-view').classList.add('stale');
  }
}
