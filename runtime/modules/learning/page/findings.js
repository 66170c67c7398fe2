// The tab "Findings": a ranked queue that is judged with the keyboard, and the silences that the feedback suggests.
import { requestJson } from './api.js';
import { badge, byId, element, muted, update } from './dom.js';
import { counted } from './numbers.js';
import { addressOf, currentView, linkTo, viewParameters, withTraceLinks } from './page_address.js';

const pageSize = 20;
const tones = { critical: 'bad', high: 'bad', medium: 'warn', right: 'good', wrong: 'bad' };
const [list, note] = [byId('findings-list'), byId('finding-note')];

// `judged` has the findings that were judged since the user last moved by hand, for undo.
const queue = { findings: [], total: 0, offset: 0, state: 'open', group: '', selected: undefined, judged: [], isSingle: false };
let requests = Promise.resolve();
let usesPointer = false; // A menu keeps the focus while the arrow keys move through it.

const utc = ms => `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
const toned = word => badge(word, tones[word] ?? 'plain');
const subjectOf = ({ source, target, port, location }) => [source, target && `to ${target}`, port && `port ${port}`, location].filter(Boolean).join(' ');
const isShown = () => currentView() === 'findings';

/** Does not load anything. It leaves the view of a single finding. */
const changeAddress = parameters => history.replaceState(null, '', addressOf(currentView(), { ...viewParameters(), id: '', ...parameters }));

/** Both tabs show the same project. The empty name stands for all. */
export async function chosenProject(select) {
  const { projects } = await requestJson('v1/findings/projects');
  update(select, element('option', { value: '' }, 'all projects'), ...projects.map(name => element('option', { value: name }, name)));
  const named = viewParameters().project;
  const project = projects.find(name => name === (named ?? sessionStorage.getItem('project'))) ?? '';
  select.value = project;
  select.oninput = () => {
    sessionStorage.setItem('project', select.value);
    changeAddress({ project: select.value });
  };
  if (named && !project) throw new Error(`There is no project ${named}, or the token may not see it.`);
  if (projects.length === 0) throw new Error('There are no findings yet. Set learning.enabled, or run "troupe findings import FILE --project NAME".');
  return project;
}

/** Calls `show` when the tab is opened, when its project changes, and when a token was entered. */
export function followTab(name, show) {
  const showIfOpen = () => currentView() === name && show();
  window.addEventListener('hashchange', showIfOpen);
  byId('sign-in').addEventListener('submit', showIfOpen);
  byId(`${name}-project`).addEventListener('change', show);
  showIfOpen();
}

/** Keys may come faster than responses, so requests are sent one after the other. */
function inTurn(task) {
  requests = requests.then(task).catch(error => { byId('findings-problem').textContent = error.message; }).then(draw);
}

function rowView(finding, index) {
  const facts = [subjectOf(finding), finding.count > 1 && counted(finding.count, 'time'), finding.group_size > 1 && `${finding.group_size - 1} similar`];
  return element('div', { id: `finding-${finding.id}`, role: 'option', 'aria-selected': finding === queue.selected, onclick: () => moveTo(index) },
    element('span', { class: 'verdict' }, finding.problem ? badge('not saved', 'warn') : Boolean(finding.verdict) && toned(finding.verdict)),
    element('div', { class: 'one-line' }, `${queue.offset + index + 1}. `, toned(finding.severity), ' ', element('strong', {}, finding.rule), ` ${finding.summary}`),
    element('div', { class: 'one-line' }, facts.filter(Boolean).join(' · ')),
    muted(finding.reason));
}

function detailsView(finding) {
  const rows = [['Summary', finding.summary], ['Where', subjectOf(finding)],
    ['Kind', [finding.origin, finding.category].filter(Boolean).join(', ')], ['Project', finding.project],
    ['First seen', utc(finding.first_seen_ms)], ['Last seen', utc(finding.last_seen_ms)], ['Its place', finding.reason],
    ['Confidence', `${Math.round(100 * finding.calibrated)} %${finding.confidence === null ? '' : `, stated as ${Math.round(100 * finding.confidence)} %`}`],
    ['Evidence', finding.details], ['Read', finding.help], ['Not saved', finding.problem]];
  const feedback = (finding.feedback ?? []).map(({ user, verdict, name, field, comment, time_ms: time }) =>
    element('p', {}, toned(verdict), ` ${user}, ${utc(time)}`,
      element('br'), [name && `name: ${name}`, field && `field: ${field}`, comment].filter(Boolean).join('; ')));
  return [element('h3', {}, linkTo('findings', { id: finding.id }, `Finding ${finding.id}`), `: ${finding.rule}`),
    element('dl', {}, rows.filter(([, text]) => text).flatMap(([name, text]) => [element('dt', {}, name), element('dd', {}, withTraceLinks(text))])), ...feedback];
}

function offerView(pattern) {
  const covered = `${counted(pattern.findings, 'finding')} with ${counted(pattern.occurrences, 'occurrence')}`;
  return element('div', { class: 'offer' },
    element('p', {}, pattern.is_accepted ? badge('rule', 'good') : badge('silence', 'warn'), ' ', element('strong', {}, pattern.conditions),
      ` in ${pattern.project} ${pattern.is_accepted ? 'covers' : 'would have hidden'} ${covered}: ${pattern.accepted} accepted, ${pattern.rejected} rejected.`),
    pattern.offer !== '' && element('pre', {}, pattern.offer), element('p', { class: 'muted' }, pattern.advice));
}

function draw() {
  const { findings, offset, total, selected, group } = queue;
  const buttons = actions => actions.map(({ key, label, act, isPossible }) => element('button',
    { onclick: () => { act(); list.focus(); }, disabled: isPossible?.() === false ? '' : undefined }, element('kbd', {}, key), ` ${label}`));
  update(byId('findings-range'), ...queue.isSingle ? ['Only this finding. ', linkTo('findings', {}, 'Show the queue')]
    : [selected ? `${offset + 1} to ${offset + findings.length} of ${total}${group && ' similar ones'}` : 'There are none.']);
  update(byId('findings-paging'), ...buttons(pageActions));
  update(byId('finding-verdicts'), ...buttons(verdictActions));
  update(list, ...findings.map(rowView));
  list.hidden = byId('finding-panel').hidden = !selected;
  if (!selected) return;
  list.setAttribute('aria-activedescendant', `finding-${selected.id}`);
  update(byId('finding-details'), ...detailsView(selected));
}

async function readFeedback(finding) {
  if (finding !== queue.selected || !finding.verdict || finding.feedback) return;
  const { feedback, verdict } = await requestJson(`v1/feedback?id=${finding.id}`);
  Object.assign(finding, { feedback, verdict });
}

function select(finding) {
  queue.selected = finding;
  for (const input of note.elements) input.value = finding?.draft?.[input.name] ?? '';
  draw();
  if (!finding) return;
  byId(`finding-${finding.id}`).scrollIntoView({ block: 'nearest' });
  inTurn(() => readFeedback(finding));
}

const position = () => queue.findings.indexOf(queue.selected);

function moveTo(index) {
  queue.judged = [];
  select(queue.findings[index] ?? queue.selected);
}

async function send(finding, verdict, draft) {
  try {
    await requestJson(`v1/feedback?${new URLSearchParams({ id: finding.id, verdict, ...draft })}`, { method: 'POST' });
  } catch (cause) {
    Object.assign(finding, { problem: cause.message });
    throw new Error(`Finding ${finding.id} was not changed: ${cause.message}`, { cause });
  }
  // After an undo, the verdicts of other people remain.
  const stored = verdict === 'undo' ? await requestJson(`v1/feedback?id=${finding.id}`) : { verdict };
  Object.assign(finding, { verdict: stored.verdict, feedback: stored.feedback, problem: undefined, isChanged: true });
  byId('findings-status').textContent = `Finding ${finding.id}: ${verdict === 'undo' ? 'your verdict was taken back' : verdict.replaceAll('_', ' ')}.`;
  if (!queue.findings.some(each => each.problem)) byId('findings-problem').textContent = '';
}

function judge(verdict) {
  const { selected: finding, selected: { draft } } = queue;
  inTurn(() => send(finding, verdict, draft));
  queue.judged.push(finding);
  select(queue.findings[position() + 1] ?? finding);
}

function undo() {
  const finding = queue.judged.pop() ?? queue.selected;
  inTurn(() => send(finding, 'undo'));
  select(finding);
}

async function showOffers(project) {
  const views = await requestJson(`v1/learning/patterns?${new URLSearchParams({ project })}`, { timeoutMs: 60000 })
    .then(({ patterns }) => patterns.map(offerView), error => [muted(error.message)]);
  if (project !== byId('findings-project').value) return;
  update(byId('offers-list'), ...views.length > 0 ? views : [muted('There are none yet. They appear when several similar findings get the same verdict.')]);
  byId('offers').hidden = false;
}

async function loadSingle(id) {
  byId('queue').hidden = byId('offers').hidden = true;
  Object.assign(queue, { findings: [], selected: undefined, judged: [] }); // No key may judge what is no longer shown.
  const finding = await requestJson(`v1/findings/${encodeURIComponent(id)}`, { timeoutMs: 30000 })
    .catch(cause => { throw new Error(`Finding ${id} cannot be shown: ${cause.message}.`, { cause }); });
  if (String(finding.id) !== id) throw new Error(`${id} is no number of a finding.`);
  await chosenProject(byId('findings-project'));
  byId('findings-problem').textContent = '';
  Object.assign(queue, { findings: [finding], total: 1, offset: 0, group: '', isSingle: true });
  byId('queue').hidden = false;
  select(finding);
  list.focus({ preventScroll: true });
}

function loadAddressed() {
  const { id, state } = viewParameters();
  if (id) return loadSingle(id);
  if ([...byId('findings-state').options].some(option => option.value === state)) byId('findings-state').value = state;
  return load(0, '');
}

async function load(offset, group = queue.group) {
  if (isShown() && viewParameters().id) changeAddress({});
  const [project, state] = [await chosenProject(byId('findings-project')), byId('findings-state').value];
  const query = new URLSearchParams({ project, state, group, offset, limit: pageSize });
  const { findings, total } = await requestJson(`v1/findings?${query}`, { timeoutMs: 30000 });
  if (findings.length === 0 && offset > 0) return load(0, group);
  for (const finding of findings) finding.draft = queue.findings.find(each => each.id === finding.id)?.draft;
  const unsaved = queue.findings.filter(each => each.problem).map(each => each.id).join(', ');
  byId('findings-problem').textContent = unsaved && `These findings were not changed, so judge them again: ${unsaved}.`;
  Object.assign(queue, { findings, total, offset, state, group, judged: [], isSingle: false });
  byId('queue').hidden = false;
  select(findings[0]);
  if (usesPointer || !document.activeElement.matches('select')) list.focus({ preventScroll: true });
  showOffers(project); // It may take long, and verdicts must not wait for it.
}

/** A finding that has left the chosen state no longer has a position in it. */
function nextOffset() {
  const stays = ({ verdict }) => ['all', 'archived'].includes(queue.state) || Boolean(verdict) === (queue.state === 'judged');
  const isStillOpen = (finding) => finding.state === 'open' && !finding.isChanged; // A reopened one has a verdict.
  return queue.offset + queue.findings.filter((finding) => stays(finding) || isStillOpen(finding)).length;
}

const hasSelection = () => queue.selected !== undefined;
const verdictActions = [
  ...Object.entries({ r: 'right', w: 'wrong', d: 'duplicate', n: 'not_worth_it' })
    .map(([key, verdict]) => ({ key, label: verdict.replaceAll('_', ' '), act: () => judge(verdict), isPossible: hasSelection })),
  { key: 'u', label: 'undo', act: undo, isPossible: () => queue.judged.length > 0 || Boolean(queue.selected?.verdict) }];
const pageActions = [
  { key: 'a', label: 'rank again', act: () => inTurn(() => load(0, '')) },
  { key: 's', label: 'similar', act: () => inTurn(() => load(0, queue.selected.group)), isPossible: () => !queue.group && queue.selected?.group_size > 1 },
  { key: 'h', label: 'previous', act: () => inTurn(() => load(Math.max(0, queue.offset - pageSize))), isPossible: () => queue.offset > 0 },
  { key: 'l', label: 'next', act: () => inTurn(() => load(nextOffset())), isPossible: () => queue.offset + queue.findings.length < queue.total }];
const allActions = [...verdictActions, ...pageActions,
  ...Object.entries({ j: 1, ArrowDown: 1, k: -1, ArrowUp: -1 }).map(([key, step]) => ({ key, act: () => moveTo(position() + step), repeats: true })),
  ...Object.entries({ e: 'name', f: 'field', c: 'comment' }).map(([key, name]) => ({ key, act: () => note.elements[name].focus() }))];

document.addEventListener('pointerdown', () => { usesPointer = true; });
document.addEventListener('keydown', event => {
  usesPointer = false;
  if (!isShown() || event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
  const leavesField = ['Enter', 'Escape'].includes(event.key) && note.contains(event.target);
  if (event.target.matches('input, select') && !leavesField) return;
  const action = leavesField ? { act: () => list.focus() } : allActions.find(each => each.key === event.key);
  if (!action || action.isPossible?.() === false || (event.repeat && !action.repeats)) return;
  event.preventDefault();
  action.act();
});
note.oninput = () => { queue.selected.draft = Object.fromEntries(new FormData(note)); };
byId('findings-state').onchange = event => {
  changeAddress({ state: event.target.value });
  inTurn(() => load(0));
};
followTab('findings', () => inTurn(loadAddressed));
