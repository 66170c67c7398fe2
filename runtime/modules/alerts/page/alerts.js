// The tab "Alerts": what is pending and firing in the cluster, the silences, the channels, the history and the rules.
import { requestJson } from './api.js';
import { badge, byId, element, muted, table, update } from './dom.js';

const tones = { firing: 'bad', critical: 'bad', error: 'bad', failed: 'bad', rejected: 'bad', dropped: 'bad', resolved: 'good', sent: 'good' };
const marked = word => word && badge(word, tones[word] ?? 'warn');
const clock = milliseconds => milliseconds > 0 ? new Date(milliseconds).toLocaleString() : '';
const labelsOf = ({ labels }) => Object.entries(labels).map(([name, value]) => `${name}=${value}`).join(', ');

const section = (title, whenEmpty, headings, rows) => element('section', {},
  element('h2', {}, title),
  element('div', { class: 'card scrolls', tabindex: 0, role: 'group', 'aria-label': title },
    rows.length > 0 ? table(headings, rows) : muted(whenEmpty)));

const sections = ({ alerts, silences, channels, rules }, events) => [
  section('Alerts', 'No alert is pending or firing.', ['State', 'Severity', 'Rule', 'Labels', 'Reason', 'Since', 'Nodes'], alerts.map(each => [
    [marked(each.state), ' ', each.muted_by && muted(`muted by ${each.muted_by}`)], marked(each.severity), each.rule, labelsOf(each),
    [each.summary, ' ', muted(each.detail)], clock(each.since_ms), each.nodes.join(', ')])),
  section('Silences', 'Nothing is silenced.', ['Id', 'Rule', 'Labels', 'Until', 'User', 'Reason'], silences.map(each => [
    each.id, each.rule, labelsOf(each), clock(each.until_ms), each.user, each.reason])),
  section('Channels', 'No channel is configured, so nobody is notified.', ['Channel', 'Type', 'Severities', 'Waiting', 'Problem'],
    channels.map(each => [each.name, each.type, each.severities.join(', '), each.waiting, each.problem])),
  section('History', 'Nothing has happened.', ['Time', 'Event', 'Rule', 'Labels', 'Detail'], events.reverse().map(each => [
    clock(each.time_ms), marked(each.event), each.rule, labelsOf(each), each.detail])),
  section('Rules', 'No rule is evaluated.', ['Rule', 'Severity', 'Condition', 'Note'], rules.map(each => [
    each.name, each.severity, each.condition, muted(each.problem)])),
];

async function refresh() {
  try {
    const overview = await requestJson('v1/alerts');
    const { events } = overview.problem ? { events: [] } : await requestJson('v1/alerts/history?limit=30');
    byId('alerts-problem').textContent = overview.problem;
    update(byId('alerts-sections'), ...sections(overview, events));
  } catch (error) {
    byId('alerts-problem').textContent = error.message;
  }
}

const isShown = () => location.hash === '#alerts' && !document.hidden;

async function keepRefreshing() {
  if (isShown() && byId('live').checked) await refresh();
  setTimeout(keepRefreshing, 2000);
}

window.addEventListener('hashchange', () => isShown() && refresh());
keepRefreshing();
