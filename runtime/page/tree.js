// The supervision tree. A supervisor shows the sums of everything below it, so a closed branch hides no trouble.
import { badge, element, muted } from './dom.js';
import { counted } from './numbers.js';

const withDescendants = actor => [actor, ...actor.children.flatMap(withDescendants)];
const isDown = actor => !actor.running && actor.last_reason !== 'normal';
const hasTrouble = actor => withDescendants(actor).some(member => member.restarts > 0 || isDown(member));

function describe(actor) {
  const branch = withDescendants(actor);
  const total = count => branch.reduce((sum, member) => sum + count(member), 0);
  const down = total(isDown);
  const restarts = total(member => member.restarts);
  // Supervisors take no requests. What waits there while the page asks would make an idle branch look busy.
  const waiting = total(member => member.supervisor ? 0 : member.mailbox_length);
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
  const isSmallRoot = actor => !actor.path.includes('/') && actor.children.length <= 6;
  const folding = actor => hasTrouble(actor) ? { open: '', 'data-opens': '' } : { open: isSmallRoot(actor) ? '' : undefined };
  return element('ul', {}, actors.map(actor => element('li', {}, actor.children.length === 0
    ? element('div', { class: 'leaf' }, describe(actor))
    : element('details', folding(actor), element('summary', {}, describe(actor)), list(actor.children)))));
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
