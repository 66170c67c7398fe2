// Builds and updates elements. Texts always become text nodes, never markup, because they may come from captures.

function fill(target, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') target[name] = value;
    else if (value !== undefined) target.setAttribute(name, value);
  }
  target.append(...children.flat().filter(child => child !== undefined && child !== false));
  return target;
}

export const element = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
export const shape = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
export const byId = id => document.getElementById(id);
export const muted = text => element('span', { class: 'muted' }, text);
export const needsOperator = (text = 'needs an operator') => element('span', { class: 'muted not-for-operators' }, text);

/** The parts of a text, in which what stands between backticks is code. */
export const withCode = text => text.split(/`([^`]+)`/).map((part, index) => index % 2 === 1 ? element('code', {}, part) : part).filter(Boolean);

/** `tone` is good, warn or bad. */
export const badge = (text, tone) => element('span', { class: `badge ${tone}` }, text.replaceAll('_', ' '));

/** The first cell of each row is its heading. */
export function table(headings, rows) {
  if (rows.length === 0) return muted('There are none.');
  const row = ([heading, ...cells]) =>
    element('tr', {}, element('th', { scope: 'row' }, heading), cells.map(cell => element('td', {}, cell)));
  return element('table', {},
    element('thead', {}, element('tr', {}, headings.map(text => element('th', { scope: 'col' }, text)))),
    element('tbody', {}, rows.map(row)));
}

/**
 * Gives `parent` the children `wanted`, and changes only what differs. So the keyboard focus, the position of a screen
 * reader and the branches that the user has opened all survive an update. A branch opens once when it gets `data-opens`.
 */
export function update(parent, ...wanted) {
  wanted.map(child => typeof child === 'string' ? new Text(child) : child).forEach((next, index) => {
    const current = parent.childNodes[index];
    if (!current) parent.append(next);
    else if (current.nodeName !== next.nodeName) current.replaceWith(next);
    else if (current instanceof Element) updateElement(current, next);
    else if (current.data !== next.data) current.data = next.data;
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function updateElement(current, next) {
  if (next.hasAttribute('data-opens') && !current.hasAttribute('data-opens')) current.open = true;
  for (const name of new Set([...current.getAttributeNames(), ...next.getAttributeNames()])) {
    if (name === 'open' || current.getAttribute(name) === next.getAttribute(name)) continue;
    if (next.hasAttribute(name)) current.setAttribute(name, next.getAttribute(name));
    else current.removeAttribute(name);
  }
  current.onclick = next.onclick;
  update(current, ...next.childNodes);
}
