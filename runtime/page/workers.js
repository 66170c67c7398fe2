// The tab "Workers": the figures of each service and version on this node.
import { requestJson } from './api.js';
import { badge, byId, table, update } from './dom.js';
import { count, rounded, size } from './numbers.js';
import { followView, linkTo } from './page_address.js';

const minRateSeconds = 1; // A click must not turn one call into a high rate.
const trouble = number => number > 0 ? badge(count(number), 'warn') : '0';
let readings = [];

/** NaN until there are two readings, and after a restart of the node. */
function rateOf(path, figure) {
  const [first, last] = readings.map(({ services }) => services.find(service => service.path === path)?.[figure]);
  return last >= first ? (last - first) / (readings[1].time - readings[0].time) : NaN;
}

const row = each => [
  each.service, `${each.version}${each.shadow ? ' (shadow)' : ''}`,
  [badge(`${each.running} of ${each.workers}`, each.running < each.workers ? 'bad' : 'good'), ' ', each.ejected > 0 && badge(`${each.ejected} ejected`, 'warn')],
  count(each.in_flight), count(each.waiting), rounded(rateOf(each.path, 'answered')), count(each.answered),
  each.failed > 0 && linkTo('traces', { service: each.service, failed: true }, count(each.failed)) || count(each.failed),
  trouble(each.crashes), trouble(each.restarts), size(each.memory_bytes), rounded(rateOf(each.path, 'cpu_seconds'))];

followView('workers', 2000, async () => {
  const { services } = await requestJson('v1/workers');
  const time = performance.now() / 1000;
  if (time - (readings.at(-1)?.time ?? -Infinity) >= minRateSeconds) readings = [...readings.slice(-1), { time, services }];
  update(byId('workers-list'), table(['Service', 'Version', 'Up', 'In flight', 'Waiting', 'Answers per second', 'Answered', 'Failed',
    'Crashes', 'Restarts', 'Memory', 'Cores'], services.map(row)));
});
