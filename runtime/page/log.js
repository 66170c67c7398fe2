// The tab "Log": the latest warnings and errors of this node.
import { requestForOperators } from './api.js';
import { badge, byId, element, muted, table, update } from './dom.js';
import { count, moment } from './numbers.js';
import { followView, linkTo, queryOf } from './page_address.js';

const field = ({ key, value }) => element('span', { class: value.includes('\n') ? 'verbatim lines' : 'verbatim' }, muted(`${key}=`), `${value} `);

const row = line => [
  moment(line.time_ms), badge(line.level, line.level === 'error' ? 'bad' : 'warn'), line.event, line.fields.map(field),
  line.trace && (linkTo('traces', { id: line.trace }, line.trace.slice(0, 8)) || line.trace)];

followView('log', 5000, async ({ level, trace, limit }) => {
  const report = await requestForOperators(`v1/log?${queryOf({ level, trace, limit })}`);
  if (!report) {
    update(byId('log-matches'));
    return update(byId('log-list'), muted('The log may hold personal data, so this view needs the token of an operator.'));
  }
  const { lines, matches, dropped } = report;
  update(byId('log-matches'), `${lines.length} of ${matches} on this node${trace ? ` in the trace ${trace}` : ''}` +
    (dropped > 0 ? `; ${count(dropped)} more only in the log itself` : ''));
  update(byId('log-filters'), ...[
    matches > lines.length && linkTo('log', { level, trace, limit: 500 }, 'Show all'),
    level === 'error' ? linkTo('log', { trace, limit }, 'Warnings too') : linkTo('log', { level: 'error', trace, limit }, 'Only errors'),
    trace && linkTo('log', { level, limit }, 'All traces')].filter(Boolean));
  update(byId('log-list'), table(['Time', 'Level', 'Event', 'Fields', 'Trace'], lines.map(row)));
});
