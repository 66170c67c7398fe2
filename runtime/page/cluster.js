// The sections "Cluster" and "Pending work" of the status: members, links, where services run, and what their keys have yet to do.
import { requestJson } from './api.js';
import { badge, byId, muted, table, update } from './dom.js';
import { labelValues, sum } from './metrics.js';
import { rounded, size, someOf } from './numbers.js';
import { hasView } from './page_address.js';

const tones = { up: 'good', down: 'bad' };

// A node that cannot join a cluster does not have the path, and is asked only once.
let hasCluster = true;
export const requestCluster = async () => !hasCluster ? undefined : requestJson('v1/cluster').catch(error => {
  if (error.status !== 404) throw error;
  hasCluster = false;
});

/** Members ask each other through these services for what the page shows. */
export const isInternal = name => name === 'anomalies/recent-past' || (name === 'traces' && hasView('traces'));
export const servicesOfProgram = ({ services }) => services.filter(name => !isInternal(name));

function linkText({ name, link }, self) {
  if (name === self) return muted('this node');
  return link ? `${size(link.sent_bytes)} sent, ${size(link.received_bytes)} received` : muted('none');
}

export function showCluster({ self, address, members }) {
  byId('cluster').hidden = !address;
  update(byId('members'), table(['Member', 'State', 'Address', 'Version', 'Open requests', 'Link', 'Services'], members.map(member => [
    member.name,
    [badge(member.state, tones[member.state] ?? 'warn'), ' ', member.draining && badge('draining', 'warn')],
    member.address, member.version, member.load, linkText(member, self), someOf(servicesOfProgram(member), 12),
  ])));
}

export function showPendingWork(samples) {
  const services = labelValues(samples, 'troupe_pending_work', 'service').filter(Boolean).sort();
  byId('pending').hidden = services.length === 0;
  update(byId('pending-work'), table(['Service', 'Sends', 'Due timers', 'Oldest', 'Dead letters'], services.map(service => {
    const ofKinds = name => ['send', 'timer'].map(kind => sum(samples, name, { service, kind }));
    const letters = sum(samples, 'troupe_pending_work_dead_letters', { service });
    return [service, ...ofKinds('troupe_pending_work'), `${Math.max(...ofKinds('troupe_pending_work_age_seconds'))} s`,
      letters > 0 ? badge(String(letters), 'warn') : 0];
  })));
}
