// The order of messages as a graph. Those of the client stand at the left and those of the server at the right. An arrow
// leads from a message to each one that may follow it.
import { element, shape } from './dom.js';
import { senders } from './hex_view.js';

const maxMessages = 24;
const box = { width: 150, height: 30, distance: 48 };
const centres = { c2s: 115, s2c: 425 };

/** Turns the steps of the automaton, whose edges are messages, into messages with their followers. */
function messagesOf(steps, types) {
  const messages = new Map();
  const keyOf = step => `${step.direction} ${step.type}`;
  for (const step of steps) {
    const message = messages.get(keyOf(step)) ?? { name: types[step.type].name, direction: step.direction, seen: 0, leadsTo: new Set() };
    message.seen += Number(step.seen);
    message.isFirst ||= step.from === 0;
    message.leadsTo.add(step.to);
    messages.set(keyOf(step), message);
  }
  for (const message of messages.values()) {
    message.followers = [...new Set(steps.filter(step => message.leadsTo.has(step.from)).map(step => messages.get(keyOf(step))))];
  }
  return [...messages.values()];
}

function arrow(from, to) {
  const inward = from.direction === 'c2s' ? 1 : -1;
  let path;
  if (from.direction === to.direction) { // This arrow is a bow at the outer side of the column.
    const edge = from.x - inward * box.width / 2;
    const bow = edge - inward * 45;
    path = `M${edge} ${from.y + 7}C${bow} ${from.y + 14} ${bow} ${to.y - 14} ${edge} ${to.y - 7}`;
  } else {
    path = `M${from.x + inward * box.width / 2} ${from.y - inward * 7}L${to.x - inward * box.width / 2} ${to.y - inward * 7}`;
  }
  return shape('path', { d: path, class: from.direction, 'marker-end': `url(#arrow-${from.direction})` });
}

const arrowHead = direction => shape('marker',
  { id: `arrow-${direction}`, class: direction, markerWidth: 7, markerHeight: 6, refX: 7, refY: 3, orient: 'auto' },
  shape('path', { d: 'M0 0 7 3 0 6' }));

const messageBox = ({ name, x, y, isFirst }) => shape('g', {}, shape('title', {}, name),
  shape('rect', { x: x - box.width / 2, y: y - box.height / 2, width: box.width, height: box.height, rx: 6, class: isFirst ? 'first' : '' }),
  shape('text', { x, y }, name.length > 18 ? `${name.slice(0, 17)}…` : name));

function asSentences(messages) {
  const title = message => `${message.name} of the ${senders[message.direction]}`;
  return element('details', {}, element('summary', {}, 'The order as text'), element('ul', {}, messages.map(message =>
    element('li', {}, `${title(message)} is followed by ${message.followers.map(title).join(' or ') || 'nothing'}.`))));
}

export function orderGraph(steps, types) {
  const messages = messagesOf(steps, types);
  const frequent = new Set([...messages].sort((left, right) => right.seen - left.seen).slice(0, maxMessages));
  const shown = messages.filter(message => frequent.has(message));
  const rows = { c2s: 0, s2c: 0 };
  for (const message of shown) Object.assign(message, { x: centres[message.direction], y: ++rows[message.direction] * box.distance });
  const height = (Math.max(rows.c2s, rows.s2c) + 0.5) * box.distance;
  return element('div', {},
    shape('svg', { class: 'graph', viewBox: `0 0 540 ${height}`, role: 'img', 'aria-label': 'The order of messages' },
      Object.entries(centres).flatMap(([direction, x]) => [arrowHead(direction), shape('text', { x, y: 12 }, senders[direction])]),
      shown.flatMap(from => from.followers.filter(to => frequent.has(to)).map(to => arrow(from, to))),
      shown.map(messageBox)),
    element('p', { class: 'muted' }, 'An arrow leads to what may follow. Flows begin with a bold box.',
      shown.length < messages.length && ` The ${shown.length} most frequent of ${messages.length} are drawn.`),
    asSentences(messages));
}
