// The header and the list of problems: this node's health in the word of /health, and beside it the members and the alerts of the cluster.
import { requestJson } from './api.js';
import { servicesOfProgram } from './cluster.js';
import { badge, byId, element, update } from './dom.js';
import { counted, someOf } from './numbers.js';
import { hasView, linkTo, serviceOfAlert, withTraceLinks } from './page_address.js';

const maxListed = 12;
const tones = { healthy: 'good', degraded: 'warn', unhealthy: 'bad' };
const problem = (isGrave, title, ...details) => ({ isGrave, title, details });

const healthProblems = ({ components }) => components.filter(({ status }) => status !== 'healthy')
  .map(({ name, status, why }) => problem(status === 'unhealthy', name, why));

const memberProblems = members => members.filter(({ state }) => ['suspect', 'down'].includes(state))
  .map(member => ({ ...member, services: servicesOfProgram(member) }))
  .map(({ name, state, services }) => problem(state === 'down', `${name} is ${state}`, services.length > 0 && `it had ${someOf(services)}`));

function alertProblem(alert) {
  const { rule, severity, labels, summary, detail } = alert;
  const { event, ...others } = labels;
  const subject = serviceOfAlert(alert) ?? Object.values(others)[0] ?? (event !== rule && event);
  // Only a node that runs again raises this event. If it is lost once more, its state as a member says so.
  const isGrave = severity === 'critical' || (severity === 'error' && event !== 'restart_after_crash');
  const title = subject ? `${rule} of ${subject}` : rule;
  return { ...problem(isGrave, title, ...withTraceLinks(detail || summary)), link: linkTo('alerts', { rule, service: serviceOfAlert(alert) }, title) };
}

/** Never fails: the status is of use without the alerts, but must not look healthy then. */
export async function requestAlertProblems() {
  if (!hasView('alerts')) return [];
  try {
    const { alerts, problem: storeProblem } = await requestJson('v1/alerts', { asksForToken: false });
    return [...alerts.filter(each => each.state === 'firing' && each.severity !== 'info' && !each.muted_by)
      .sort((first, second) => second.since_ms - first.since_ms).map(alertProblem),
      ...storeProblem ? [problem(false, 'the alerts of other members may be missing', storeProblem)] : []];
  } catch (error) {
    return error.status === 404 ? [] : [problem(false, 'the alerts are not known', error.status === 401 ? 'sign in to see them' : error.message)];
  }
}

export function showWorstState({ node, health, isReady, members = [], alertProblems }) {
  const beyondHealth = [...isReady ? [] : [problem(true, `${node} is not ready`)], ...memberProblems(members), ...alertProblems];
  const problems = [...beyondHealth, ...healthProblems(health)].sort((first, second) => second.isGrave - first.isGrave);
  const [worst] = problems;
  const total = beyondHealth.length > 0 && counted(problems.length, 'problem');
  document.title = `${node}: ${[health.status, total].filter(Boolean).join(', ')}`;
  update(byId('node-name'), node);
  update(byId('node-state'), badge(health.status, tones[health.status]), ' ', ...total ? [badge(total, worst.isGrave ? 'bad' : 'warn'), ' '] : [],
    worst ? linkTo('status', {}, problems.length > 1 ? `${worst.title}, and ${problems.length - 1} more` : worst.title) : '');
  const item = ({ title, link, details }) => element('li', {}, element('strong', {}, link || title), details.some(Boolean) && ': ', details);
  // Hundreds of problems must not push the rest of the status out of sight.
  const others = problems.slice(maxListed);
  update(byId('problems'), ...problems.slice(0, maxListed).map(item), ...others.length === 0 ? [] : [
    element('li', {}, element('details', {}, element('summary', {}, `${others.length} more`), element('ul', {}, others.map(item))))]);
}
