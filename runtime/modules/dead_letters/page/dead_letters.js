// The tab "Dead letters": how many each pipeline has, those of one pipeline, and one letter with its item.
import { requestJson, sendOrder } from './api.js';
import { badge, byId, element, muted, needsOperator, table, update } from './dom.js';
import { followView, linkTo, queryOf } from './page_address.js';

const count = number => number.toLocaleString('en-GB');
const link = (parameters, text) => linkTo('dead_letters', parameters, text);
const section = (title, ...content) => element('section', {}, element('h2', {}, title),
  element('div', { class: 'card scrolls', tabindex: 0, role: 'group', 'aria-label': title }, ...content));

function orderButtons(pipeline, id) {
  const [suffix, subject] = id === 'all' ? [' all', `all letters of ${pipeline}`] : ['', `the letter ${id}`];
  const button = (text, order) => element('button', {
    class: 'for-operators',
    onclick: () => sendOrder(`${text} ${subject}?`, `v1/dead-letters/${order}`, Object.entries({ pipeline, id }),
      byId('dead_letters-order-problem')).then(refresh),
  }, text + suffix);
  return element('div', { class: 'buttons' }, button('Replay', 'replay'), button('Drop', 'drop'), needsOperator());
}

// Each reading is a record of the audit log, so a letter is read once for each of its deaths.
let inspected = {};

async function letterSection(pipeline, { id, deaths }) {
  if (inspected.id !== id || inspected.deaths < deaths) {
    await requestJson(`v1/dead-letters/show?${queryOf({ pipeline, id })}`).catch(error => ({ problem: error.message }))
      .then(letter => { inspected = letter; });
  }
  const { problem, stage, reason, key, caller, type, text } = inspected;
  return section(`Letter ${id}`, problem ? muted(`It cannot be shown: ${problem}.`) : [
    element('p', {}, element('strong', {}, `${stage}: `), reason),
    element('p', {}, muted([type, key && `key ${key}`, caller && `caller ${caller}`].filter(Boolean).join(', '))),
    element('pre', {}, text)]);
}

const refresh = followView('dead_letters', 2000, async ({ pipeline, after, id }) => {
  const { pipelines, letters, next } = await requestJson(`v1/dead-letters?${queryOf({ pipeline, after })}`);
  const chosen = letters.find(letter => letter.id === id);
  const sections = [
    section('Dead letters by pipeline', table(['Pipeline', 'Letters', 'Replaying', 'Bytes', 'Actions'], pipelines.map(each => [
      link({ pipeline: each.name }, each.name), ...[each.letters, each.replaying, each.bytes].map(count), orderButtons(each.name, 'all')]))),
    chosen && await letterSection(pipeline, chosen),
    pipeline && section(`Letters of ${pipeline}`,
      table(['Letter', 'First death', 'Stage', 'Error', 'Deaths', 'State', 'Actions'], letters.map(each => [
        link({ pipeline, after, id: each.id }, element('code', {}, each.id)), new Date(each.time_ms).toLocaleString('en-GB'), each.stage, each.code,
        count(each.deaths), badge(each.state, each.state === 'kept' ? 'bad' : 'warn'), orderButtons(pipeline, each.id)])),
      next !== null && element('p', {}, link({ pipeline, after: next }, 'Later letters'))),
  ];
  update(byId('dead_letters-sections'), ...sections.filter(Boolean));
});
