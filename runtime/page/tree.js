// The supervision tree. A supervisor shows the sums of everything below it, so a closed branch hides no trouble.
import { badge, element, muted } from './dom.js';
import { counted } from './numbers.js';

const withDescendants = actor => [actor, ...actor.children.flatMap(withDescendants)];

function describe(actor) {
  const branch = withDescendants(actor);
  const total = count => branch.reduce((sum, member) => sum + count(member), 0);
  const down = total(member => !member.running && member.last_reason !== 'normal');
  const restarts = total(member => member.restarts);
  const waiting = total(member => member.mailbox_length);
  return [
    actor.path.split('/').at(-1),
    actor.supervisor && muted(counted(branch.length - 1, 'actor')),
    down > 0 && badge(`${down} down`, 'bad'),
    restarts > 0 && badge(counted(restarts, 'restart'), 'warn'),
    waiting > 0 && muted(`${counted(waiting, 'message')} waiting`),
    actor.last_reason !== '' && muted(`last end: ${actor.last_reason}`),
  ];
}

function list(actors) {
  const opens = actor => !actor.path.includes('/') && actor.children.length <= 6;
  return element('ul', {}, actors.map(actor => element('li', {}, actor.children.length === 0
    ? element('div', { class: 'leaf' }, describe(actor))
    : element('details', { open: opens(actor) ? '' : undefined }, element('summary', {}, describe(actor)), list(actor.children)))));
}

/** `entries` are those of /v1/tree, parents before their children. */
export function supervisionTree(entries) {
  if (entries.length === 0) return muted('The tree is starting, is stopping, or does not respond.');
  const actors = new Map([['', { children: [] }]]);
  for (const entry of entries) {
    actors.set(entry.path, { ...entry, children: [] });
    actors.get(entry.path.split('/').slice(0, -1).join('/')).children.push(actors.get(entry.path));
  }
  return list(actors.get('').children);
}
