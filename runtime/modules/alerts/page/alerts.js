// The tab "Alerts": what is pending and firing in the cluster, the silences, the channels, the history and the rules.
import { requestJson, sendOrder } from './api.js';
import { badge, byId, element, muted, needsOperator, table, update, withCode } from './dom.js';
import { someOf } from './numbers.js';
import { followView, linkTo, queryOf, serviceOfAlert, withTraceLinks } from './page_address.js';

const tones = { firing: 'bad', critical: 'bad', error: 'bad', failed: 'bad', rejected: 'bad', dropped: 'bad', resolved: 'good', sent: 'good' };
const marked = word => word && badge(word, tones[word] ?? 'warn');
const clock = milliseconds => milliseconds > 0 ? new Date(milliseconds).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'medium' }) : '';
const labelsOf = ({ labels }) => Object.entries(labels).map(([name, value]) => `${name}=${value}`).join(', ');
const remark = content => element('div', { class: 'muted' }, content);

const section = (title, whenEmpty, headings, rows) => element('section', {},
  element('h2', {}, title),
  element('div', { class: 'card scrolls', tabindex: 0, role: 'group', 'aria-label': title },
    rows.length > 0 ? table(headings, rows) : muted(whenEmpty)));

async function order(question, name, parameters) {
  await sendOrder(question, `v1/alerts/${name}`, parameters, byId('alerts-order-problem'));
  refresh();
}

function silenceButton(alert) {
  const title = `Silence ${alert.rule} ${labelsOf(alert)}`.trim();
  const labels = Object.entries(alert.labels).map(label => ['label', label.join('=')]);
  const silence = (time = byId('alerts-silence-time').value) => order(`${title} for ${time}?`, 'silence', [['rule', alert.rule], ['for', time], ...labels]);
  return [element('button', { class: 'for-operators', 'aria-label': title, onclick: () => silence() }, 'Silence'), needsOperator('An operator can silence it.')];
}

async function endSilence(id) {
  byId('alerts-order-problem').textContent = await requestJson(`v1/alerts/unsilence?${queryOf({ id })}`, { method: 'POST' })
    .then(() => '', error => `The order failed: ${error.message}.`);
  refresh();
}

function leads(alert) {
  const service = serviceOfAlert(alert);
  const isAboutFailures = ['service_errors', 'discovery_errors', 'rollback'].includes(alert.rule);
  return element('div', { class: 'links' }, Boolean(service) && linkTo('past', { service }, 'Service'),
    linkTo('traces', { service, failed: isAboutFailures, last: '1h' }, 'Cause and traces'),
    Boolean(service && alert.labels.version) && linkTo('rollouts', { service }, 'Rollout'));
}

const sections = ({ alerts, silences, channels, rules }, events) => [
  section('Alerts', 'No alert is pending or firing.', ['State', 'Rule', 'Reason', 'Since', 'See', 'Action'], alerts.map(each => [
    [marked(each.state), ' ', marked(each.severity), each.muted_by && remark(`muted by ${each.muted_by}`)],
    [element('strong', {}, each.rule), remark(labelsOf(each))],
    [...withCode(each.summary), remark(withTraceLinks(each.detail))],
    [clock(each.since_ms), remark(`on ${someOf(each.nodes)}`)], leads(each),
    !each.muted_by && silenceButton(each)])),
  section('Silences', 'Nothing is silenced.', ['Id', 'Rule', 'Labels', 'Until', 'User', 'Reason', 'Action'], silences.map(each => [
    each.id, each.rule, labelsOf(each), clock(each.until_ms), each.user, each.reason,
    [element('button', { class: 'for-operators', 'aria-label': `End the silence of ${each.rule}`, onclick: () => endSilence(each.id) }, 'End'),
      needsOperator()]])),
  section('Channels', 'No channel is configured, so nobody is notified.', ['Channel', 'Type', 'Severities', 'Waiting', 'Problem'],
    channels.map(each => [each.name, each.type, each.severities.join(', '), each.waiting, withCode(each.problem)])),
  section('History', 'Nothing has happened.', ['Time', 'Event', 'Rule', 'Labels', 'Detail'], events.reverse().map(each => [
    clock(each.time_ms), marked(each.event), each.rule, labelsOf(each), withTraceLinks(each.detail)])),
  section('Rules', 'No rule is evaluated.', ['Rule', 'Severity', 'Condition', 'Note'], rules.map(each => [
    each.name, each.severity, each.condition, remark(withCode(each.problem))])),
];

const refresh = followView('alerts', 2000, async ({ rule, service }) => {
  const overview = await requestJson('v1/alerts');
  const { events } = overview.problem ? { events: [] } : await requestJson(`v1/alerts/history?${queryOf({ limit: 30, rule })}`);
  const alerts = overview.alerts.filter(each => (!rule || each.rule === rule) && (!service || serviceOfAlert(each) === service));
  const rules = overview.rules.filter(each => !rule || each.name === rule);
  const choice = [rule && `the rule ${rule}`, service && `the service ${service}`].filter(Boolean).join(' and ');
  update(byId('alerts-choice'), ...choice ? [`Only the alerts of ${choice}. `, linkTo('alerts', {}, 'Show all')] : []);
  update(byId('alerts-sections'), ...sections({ ...overview, alerts, rules }, events));
  return overview.problem;
});
