// The tab "Insights": what a team has judged, as charts.
import { requestJson } from './api.js';
import { byId, element, muted, shape, table, update } from './dom.js';
import { chosenProject, followTab } from './findings.js';
import { counted, duration, rounded } from './numbers.js';

const maxPrecisionRows = 15;
const sum = values => values.reduce((total, value) => total + value, 0);
const wholePercent = ratio => ratio === null ? '–' : `${Math.round(100 * ratio)} %`;
const wait = seconds => seconds !== null && seconds < 1 ? '< 1 s' : duration(seconds);
const effort = minutes => minutes === 0 ? '0 min' : duration(60 * minutes);
const day = ms => new Date(ms).toLocaleDateString('en', { month: 'short', day: 'numeric', timeZone: 'UTC' });
const trend = word => word === 'unknown' ? 'no trend yet' : word;
const tile = (title, value, remark) => element('div', { class: 'card' }, muted(title), element('strong', {}, value), muted(remark));
const panel = (title, ...content) => element('section', {}, element('h3', {}, title),
  element('div', { class: 'card scrolls', tabindex: 0, role: 'group', 'aria-label': title }, ...content));

/** Stacks `series`, which maps names to functions of a week. A week whose value is null gets a dash. */
function weeklyChart(title, weeks, series, format) {
  const [names, baseline, maxHeight] = [Object.keys(series), 130, 112];
  const stacks = weeks.map(week => names.map(name => series[name](week)));
  const unit = maxHeight / Math.max(1, ...stacks.map(sum));
  const descriptions = stacks.map((values, index) =>
    `Week of ${day(weeks[index].start_ms)}: ${values.map((value, layer) => `${names[layer]} ${format(value)}`).join(', ')}`);
  const across = weekCount => `${100 * weekCount / weeks.length}%`;
  const columns = stacks.map((values, index) => shape('g', {}, shape('title', {}, descriptions[index]),
    values.map((value, layer) => shape('rect', { class: `series-${layer}`,
      x: across(index + 0.15), width: across(0.7), y: baseline - unit * sum(values.slice(0, layer + 1)), height: unit * value })),
    shape('text', { x: across(index + 0.5), y: baseline - unit * sum(values) - 4 }, format(values.includes(null) ? null : sum(values))),
    index % 2 === 1 && shape('text', { x: across(index + 0.5), y: baseline + 15 }, day(weeks[index].start_ms))));
  const legend = names.flatMap((name, layer) =>
    [shape('svg', { class: `swatch series-${layer}`, 'aria-hidden': 'true' }, shape('rect', { width: 10, height: 10 })), name]);
  return panel(title, shape('svg', { class: 'weekly', role: 'img', 'aria-label': descriptions.join('. ') },
    shape('line', { x2: '100%', y1: baseline, y2: baseline }), columns), legend);
}

/** All three are fractions of its width. */
const spanBar = (low, high, mark) => shape('svg', { class: 'span-bar', 'aria-hidden': 'true' },
  shape('rect', { class: 'range', x: `${100 * low}%`, width: `${100 * (high - low)}%`, height: 10 }),
  shape('rect', { x: `${98 * mark}%`, width: '2%', height: 10 }));

function precisionChart(kind, all) {
  const weight = each => each.accepted + each.rejected;
  const rows = [...all].sort((left, right) => weight(right) - weight(left)).slice(0, maxPrecisionRows);
  return panel(`Precision by ${kind}`,
    table(['Name', 'Estimate', 'Interval of 95 %', 'Judged'], rows.map(each => [each.name || 'none', wholePercent(each.precision),
      [spanBar(each.low, each.high, each.precision), ` ${Math.round(100 * each.low)} to ${wholePercent(each.high)}`], rounded(weight(each))])),
    all.length > rows.length && muted(`These are the most judged of ${all.length}.`));
}

function overview({ total, assumptions, ...figures }) {
  return element('div', { class: 'insight-tiles' },
    tile('New findings', total.counts.findings.toLocaleString('en'), `${total.counts.open} open, ${trend(figures.findings_trend)}`),
    tile('Acceptance', wholePercent(total.acceptance), trend(figures.acceptance_trend)),
    tile('Median time to judge', wait(total.median_seconds_to_judge), `90th percentile: ${wait(total.p90_seconds_to_judge)}`),
    tile('Time saved, by assumption', effort(figures.minutes_saved), `${counted(figures.merged_repeats, 'merged repeat')} at `
      + `${assumptions.minutes_per_repeat} min, ${counted(figures.spared_findings, 'finding')} of rejected rules at ${assumptions.minutes_per_finding} min`));
}

function insightsView(figures, precision) {
  const { weeks, paths, recurring, assumptions } = figures;
  const counts = (...names) => Object.fromEntries(names.map(name => [name.replaceAll('_', ' '), week => week.counts[name]]));
  const rule = each => [each.rule, element('div', { class: 'muted' }, each.summary)];
  const cost = ({ cost_minutes: minutes }) => [spanBar(0, minutes / paths[0].cost_minutes, minutes / paths[0].cost_minutes), ` ${effort(minutes)}`];
  return [overview(figures),
    element('div', { class: 'columns' },
      weeklyChart('New findings', weeks, counts('findings'), rounded),
      weeklyChart('Verdicts', weeks, counts('right', 'wrong', 'duplicate', 'not_worth_it'), rounded),
      weeklyChart('Acceptance', weeks, { accepted: week => week.acceptance }, wholePercent),
      weeklyChart('Time to judge', weeks, { median: week => week.median_seconds_to_judge }, wait)),
    panel('Learning paths: what costs the team most',
      table(['Rule', 'Cost', 'Advice', 'Read'], paths.map(each => [rule(each), cost(each), each.advice, each.reading.map(text => element('div', {}, text))])),
      element('div', { class: 'muted' }, `Assumed: ${assumptions.minutes_per_finding} min for a verdict, and ${assumptions.minutes_per_fix} min for a fix.`)),
    element('div', { class: 'columns' },
      panel('Recurring problems', table(['Rule', 'Weeks', 'Findings', 'Repeats'],
        recurring.map(each => [rule(each), each.weeks, each.counts.findings, each.counts.repeats]))),
      ['rule', 'category', 'severity'].map(kind => precisionChart(kind, precision[`by_${kind}`])))];
}

async function show() {
  try {
    const project = await chosenProject(byId('insights-project'));
    const documents = await Promise.all(['insights', 'learning/precision']
      .map(path => requestJson(`v1/${path}?${new URLSearchParams({ project })}`, { timeoutMs: 30000 })));
    if (project !== byId('insights-project').value) return;
    update(byId('insights-content'), ...insightsView(...documents));
    byId('insights-problem').textContent = '';
  } catch (error) {
    update(byId('insights-content'));
    byId('insights-problem').textContent = error.message;
  }
}

followTab('insights', show);
