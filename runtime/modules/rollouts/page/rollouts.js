// The tab "Rollouts": the versions of each service, the course of its latest verdict, and the gates.
import { requestJson, sendOrder } from './api.js';
import { badge, byId, element, muted, needsOperator, shape, table, update } from './dom.js';
import { clock } from './numbers.js';
import { followView, linkTo } from './page_address.js';

const tones = {
  pass: 'good', ready: 'good', promoted: 'good', fail: 'bad', failed: 'bad', missing: 'bad', rolled_back: 'bad', held: 'bad',
};
const marked = word => badge(word, tones[word] ?? 'warn');
const percent = fraction => `${(100 * fraction).toFixed(2)} %`;
const number = value => Number.isFinite(value) ? Number(value.toPrecision(3)) : '–';
const isOpen = rollout => ['loading', 'running', 'waiting', 'held'].includes(rollout?.phase);
const scrolling = (label, content) => element('div', { class: 'scrolls', tabindex: 0, role: 'group', 'aria-label': label }, content);

function shareBar(versions) {
  const serving = versions.filter(({ share, role }) => share > 0 && role !== 'shadow');
  let end = 0;
  const parts = serving.map(({ share, role }) => {
    end += share;
    return shape('rect', { x: `${end - share}%`, width: `${share}%`, height: '100%', class: role === 'primary' ? 'primary' : 'new' });
  });
  const label = serving.map(({ version, share }) => `${version}: ${share} %`).join(', ');
  return element('div', {}, muted(`Share of the calls by version: ${serving.map(({ version, share }) => `${version} has ${share} %`).join(', ') || 'none serves'}`),
    shape('svg', { class: 'shares', role: 'img', 'aria-label': label }, parts));
}

/** A criterion is decided where its line reaches the top. The area is the share of the new versions. */
function courseChart(course) {
  const [first, last] = [course[0], course.at(-1)];
  const x = point => 56 + 610 * (point.time_ms - first.time_ms) / Math.max(last.time_ms - first.time_ms, 1);
  const y = fraction => 130 - 120 * fraction;
  const line = member => shape('path', { class: member, d: `M${course.map(point => `${x(point)} ${y(point[member])}`).join('L')}` });
  const steps = course.map(point => `V${y(point.share / 100)}H${x(point)}`).join('');
  const text = (left, top, anchor, content) => shape('text', { x: left, y: top, 'text-anchor': anchor }, content);
  const label = `The evidence for a pass is at ${percent(last.pass)} of what is needed, and that for a failure at ${percent(last.fail)}.`;
  return shape('svg', { class: 'course', viewBox: '0 0 720 150', role: 'img', 'aria-label': label },
    shape('path', { class: 'axis', d: `M56 ${y(1)}H666M56 ${y(0)}H666` }),
    shape('path', { class: 'share', d: `M56 ${y(0)}${steps}V${y(0)}Z` }), line('pass'), line('fail'),
    text(50, y(1) + 4, 'end', 'proven'), text(50, y(0) + 4, 'end', 'none'),
    text(672, y(1) + 4, 'start', '100 %'), text(672, y(0) + 4, 'start', '0 %'),
    text(56, 146, 'start', clock(first.time_ms / 1000)), text(666, 146, 'end', clock(last.time_ms / 1000)));
}

const wholeMebibytes = bytes => `${Math.round(bytes / 2 ** 20)} MiB`;

const workersPart = ({ workers, warning }) => workers?.length > 0 && element('div', {},
  scrolling('Workers', table(['Workers of', 'Calls', 'Crashes', 'Memory', 'Largest growth'], workers.map(each => [
    each.version, each.calls, each.crashes, wholeMebibytes(each.resident_bytes), wholeMebibytes(each.max_growth_bytes)]))),
  Boolean(warning) && element('p', {}, marked('warning'), ' ', warning));

/** Pairs of a shadow's answers can differ long before the distribution of any field is proven to. */
const withoutChanges = copies => copies?.different ? `. ${copies.different} of the pairs differ.` : '. No change is proven.';

const answersPart = ({ version, compared, active_compared, has_more_fields, changes }, copies) => element('div', {},
  element('h3', {}, `Answers of ${version}`),
  element('p', { class: 'muted' }, `${compared} were compared with ${active_compared} of the active version`,
    has_more_fields && ', by their outermost fields', changes.length === 0 ? withoutChanges(copies) : '.'),
  changes.length > 0 && scrolling(`Changes of the answers of ${version}`, table(['Change', 'Answers in which', 'New', 'Active'],
    changes.map(each => [marked(each.kind), each.statement, percent(each.value), percent(each.active_value)]))));

function contentsPart(service, versions) {
  const rows = versions.flatMap(({ version, contents }) => Object.entries(contents ?? {}).map(
    ([part, text]) => [version, part === 'warning' ? marked(part) : part, text]));
  return rows.length > 0 && element('div', {}, element('h3', {}, 'What the versions consist of'),
    scrolling(`Contents of the versions of ${service}`, table(['Version', 'Part', 'Content'], rows)));
}

function rolloutParts(rollout) {
  if (!rollout) return [];
  const value = (criterion, member) => criterion.name === 'reward' ? number(criterion[member]) : percent(criterion[member]);
  const isJudged = rollout.criteria.length > 0;
  return [
    element('h3', {}, `${rollout.kind}: ${rollout.versions.join(', ')} `, marked(rollout.phase), ' ', isJudged && marked(rollout.verdict)),
    element('p', {}, rollout.reason),
    rollout.course.length > 1 && courseChart(rollout.course),
    rollout.course.length > 1 && element('p', { class: 'muted' },
      'Solid: evidence for a pass. Dashed: evidence for a failure. Area: share of the calls.'),
    isJudged && scrolling('Criteria', table(['Criterion', 'Version', 'New', 'Active', 'Calls or keys', 'Verdict'], rollout.criteria.map(each => [
      each.name, each.version, value(each, 'value'), value(each, 'active_value'), each.units,
      [marked(each.verdict), ' ', each.only_reports && muted('only reports')]]))),
    rollout.has_rewards && scrolling('Rewards', table(['Version', 'Requests', 'Reward', '95 % interval'], rollout.variants.map(each => [
      each.version, each.requests, number(each.reward), each.interval.map(number).join(' to ')]))),
    workersPart(rollout),
    ...(rollout.answers ?? []).map(answers => answersPart(answers, rollout.copies)),
  ];
}

function orderButtons(service, rollout) {
  if (!isOpen(rollout)) return false;
  const button = (text, question, order, parameters = []) => element('button', {
    class: 'for-operators',
    onclick: () => sendOrder(question, `v1/rollouts/${order}`, [['service', service], ...parameters], byId('rollouts-order-problem')).then(refresh),
  }, text);
  return element('p', { class: 'buttons wraps' },
    rollout.versions.map(version => button(`Promote ${version}`, `Give all calls of ${service} to ${version}?`, 'promote', [['version', version]])),
    button('Abort', `End the ${rollout.kind} of ${service}?`, 'abort'), needsOperator('An operator can promote or abort it.'));
}

const serviceSection = ({ name, versions, rollout, problem }) => element('section', {},
  element('div', { class: 'title-row wraps' }, element('h2', {}, name), element('div', { class: 'links' },
    linkTo('past', { service: name }, 'Figures'), linkTo('traces', { service: name, failed: true, last: '1h' }, 'Cause and failed traces'))),
  element('div', { class: 'card' },
    element('p', { class: 'notice' }, problem || undefined),
    shareBar(versions),
    scrolling(`Versions of ${name}`, table(['Version', 'Role', 'Share', 'Requests', 'Errors', 'State', 'Nodes'], versions.map(each => [
      each.version, each.role, `${each.share} %`, each.requests, each.errors,
      [marked(each.state), ' ', each.problem], each.nodes.join(', ')]))),
    orderButtons(name, rollout),
    rolloutParts(rollout),
    contentsPart(name, versions)));

// Gates name tenants, so they need a token. The rollouts are of use without them.
const requestGates = () => requestJson('v1/gates', { asksForToken: false })
  .catch(error => { if (error.status === 401) return {}; throw error; });

const refresh = followView('rollouts', 2000, async ({ service }) => {
  const [{ services, problem }, { gates }] = await Promise.all([requestJson('v1/rollouts'), requestGates()]);
  const shown = services.filter(({ name }) => !service || name === service).sort((first, second) => isOpen(second.rollout) - isOpen(first.rollout));
  update(byId('rollouts-services'), ...shown.map(serviceSection), element('p', {},
    shown.length === 0 && muted(service ? `${service} has no versions. ` : 'No service has versions.'),
    Boolean(service) && linkTo('rollouts', {}, 'Show all services')));
  update(byId('rollouts-gates'), !gates ? muted('Sign in to see the gates.') : table(['Gate', 'State', 'Reason'], gates.map(gate => [
    gate.name, badge(gate.state, gate.off || gate.opening?.verdict === 'fail' ? 'bad' : 'good'),
    [gate.reason, gate.opening?.reason].filter(Boolean).join('; ')])));
  return problem;
});
