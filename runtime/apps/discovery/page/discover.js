// The view "Discover". It shows a `DiscoverResponse` of discovery.proto, whose JSON leaves out empty lists.
import { requestJson } from './api.js';
import { badge, byId, element, muted, table, update } from './dom.js';
import { explanationView } from './explanation.js';
import { hexView } from './hex_view.js';
import { counted } from './numbers.js';
import { orderGraph } from './order_graph.js';

const deadlineMs = 20_000;
const notice = text => element('p', { class: 'notice' }, text);
const confidence = ratio => `${Math.floor(100 * ratio)} %`;
const unusedNotice = unused => notice(`${counted(unused.bytes, 'byte')} were not used: ${unused.reason}`);

function download({ file_name: name, text }) {
  const href = URL.createObjectURL(new Blob([text]));
  element('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function formatView({ types = [] }, { samples = [], steps = [], exports = [] }, groupName) {
  const chosen = element('div');
  const buttons = types.map((type, index) => element('button', { onclick: () => choose(index) }, type.name));
  function choose(index) {
    buttons.forEach((button, position) => button.setAttribute('aria-pressed', position === index));
    chosen.replaceChildren(element('h3', {}, `Samples of ${types[index].name}`),
      hexView(samples.filter(sample => sample.type === index), types[index].name));
  }
  if (types.length > 0) choose(0);
  const sizes = type => type.shortest === type.longest ? type.longest : `${type.shortest} to ${type.longest}`;
  const typeTable = table(['Type', 'Messages', 'Bytes', 'Confidence'],
    types.map((type, index) => [buttons[index], type.seen, sizes(type), confidence(type.confidence)]));
  const exportButton = file => file.problem ? notice(`${file.tool}: ${file.problem}`)
    : element('button', { onclick: () => download(file), 'aria-label': `Download ${groupName} for ${file.tool}` }, file.tool);
  return element('div', { class: 'columns' },
    element('div', {}, element('h3', {}, 'Message types'), element('div', { class: 'scrolls' }, typeTable),
      element('h3', {}, 'Order of messages'), orderGraph(steps, types)),
    element('div', {}, chosen, element('h3', {}, 'Download the format'),
      element('div', { class: 'buttons wraps' }, exports.map(exportButton))));
}

function groupView({ group, result = {}, error, details, explanation }, index) {
  const verdict = result.classification?.overall;
  const unfinished = (result.stages ?? []).filter(stage => stage.outcome !== 'done');
  return element('details', { class: 'card', open: index < 3 ? '' : undefined },
    element('summary', {}, element('h2', {}, group.name),
      verdict?.label ? badge(`${verdict.label}, ${confidence(verdict.confidence)}`, 'good') : badge('no known protocol', 'warn'), ' ',
      muted(`${counted(group.messages_seen, 'message')} in ${counted(group.flows?.length ?? 0, 'flow')}`)),
    error && notice(error.what),
    unfinished.map(stage => notice(`The stage ${stage.stage} did not finish: ${stage.why}`)),
    (group.unused ?? []).map(unusedNotice),
    result.parse && element('p', {},
      `The format fits ${result.parse.parsed} of ${counted(result.parse.messages, 'message')}. Framing: ${group.framing}.`),
    details && formatView(result.format, details, group.name),
    explanation && explanationView(explanation));
}

let latestFile;

async function discover(file) {
  latestFile = file;
  update(byId('groups'));
  update(byId('discover-error'));
  update(byId('discover-progress'), `Analysing ${file.name}…`);
  try {
    const query = new URLSearchParams({ name: file.name, mode: 'accurate', deadline_ms: deadlineMs, details: true });
    if (byId('explain').checked) query.set('explain', true);
    const { results = [], unused = [], error } = await requestJson(`v1/discover?${query}`,
      { method: 'POST', body: file, headers: { 'Content-Type': 'application/octet-stream' }, timeoutMs: 3 * deadlineMs });
    if (file !== latestFile) return;
    update(byId('discover-progress'), `${file.name} has ${counted(results.length, 'traffic group')}.`);
    if (error) update(byId('discover-error'), error.what);
    update(byId('groups'), ...results.map(groupView), ...unused.map(unusedNotice));
  } catch (error) {
    if (file !== latestFile) return;
    update(byId('discover-progress'));
    const reason = error.status === 404 ? 'this node runs no protocol discovery' : error.message;
    update(byId('discover-error'), `${file.name} was not analysed: ${reason}.`);
  }
}

function analyse([file]) {
  if (!file) return;
  location.hash = '#discover';
  discover(file);
}

// A copy of the file, so that the response to an earlier request is not taken for this one.
byId('explain').onchange = () => latestFile && discover(new File([latestFile], latestFile.name));
byId('capture').onchange = event => analyse(event.target.files);
// Without this, choosing the same file again would be no change.
byId('capture').onclick = event => { event.target.value = ''; };
window.ondragover = event => event.preventDefault();
window.ondrop = event => {
  event.preventDefault();
  analyse(event.dataTransfer.files);
};
