// The tab "Actors": the keys, spawned actors and services for which the most messages wait.
import { requestForOperators } from './api.js';
import { byId, element, muted, table, update } from './dom.js';
import { count, counted } from './numbers.js';
import { followView, queryOf } from './page_address.js';

const kinds = { key: 'named key', spawned: 'spawned actor', service: 'queue of a service', actor: 'supervised actor' };

const mailboxTable = actors => table(['Path', 'Key', 'Kind', 'State', 'Mailbox'], actors.map(actor => [
  actor.path, element('span', { class: 'verbatim' }, actor.key), kinds[actor.kind], actor.state,
  [element('meter', { value: actor.mailbox_length, max: actors[0].mailbox_length, 'aria-hidden': true }), count(actor.mailbox_length)]]));

followView('actors', 5000, async ({ limit }) => {
  const report = await requestForOperators(`v1/actors?${queryOf({ limit })}`);
  if (!report) {
    update(byId('actors-totals'));
    return update(byId('actors-list'), muted('The names of keys may be personal data, so this view needs the token of an operator.'));
  }
  const { actors, messages, matches, keys } = report;
  update(byId('actors-totals'), `${counted(messages, 'waiting message')} for ${counted(matches, 'actor')}. Keys and spawned actors: ${count(keys)}.`);
  update(byId('actors-list'), actors.length > 0 ? mailboxTable(actors) : muted('All mailboxes are empty.'));
});
