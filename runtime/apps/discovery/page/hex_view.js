// Sample messages as bytes, coloured by their fields. They are `Details.Sample` of discovery.proto.
import { element, muted, table } from './dom.js';
import { counted } from './numbers.js';

export const senders = { c2s: 'client', s2c: 'server' };

const colourOf = index => `field colour-${index % 6}`;
const bytesOf = sample => sample.hex.match(/../g);
const shortened = text => text.length > 32 ? `${text.slice(0, 32)}…` : text;

function valueOf(sample, { offset, size, kind, order }) {
  const digits = bytesOf(sample).slice(offset, offset + size);
  const numbers = digits.map(byte => parseInt(byte, 16));
  if (kind === 'text') return shortened(JSON.stringify(String.fromCharCode(...numbers)));
  if (kind === 'ipv4') return numbers.join('.');
  const isNumber = ['enumeration', 'length', 'count', 'sequence', 'timestamp', 'id', 'number'].includes(kind);
  if (!isNumber || size === 0 || size > 8 || digits.length < size) return shortened(size === 0 ? '' : `0x${digits.join('')}`);
  return BigInt(`0x${(order === 'little' ? digits.reverse() : digits).join('')}`).toString();
}

function hexDump(sample) {
  const cells = bytesOf(sample).map(byte => element('span', {}, byte));
  (sample.fields ?? []).forEach((field, index) => cells.slice(field.offset, field.offset + field.size).forEach((cell, position) => {
    cell.className = `${colourOf(index)} ${position === 0 ? 'begins' : ''}`;
    cell.dataset.field = field.path;
    cell.title = `${field.path} = ${valueOf(sample, field)}`;
  }));
  const shown = cells.length < sample.size ? `, of which ${cells.length} are shown` : '';
  return element('div', {},
    muted(`From the ${senders[sample.direction]}, ${counted(sample.size, 'byte')}${shown}`),
    sample.problem && element('p', { class: 'notice' }, `It does not fit the format: ${sample.problem}`),
    element('div', { class: 'hex' }, cells));
}

/** Shows the samples of one message type, and the fields of the first. Pointing at a field marks it in all samples. */
export function hexView(samples, name) {
  if (samples.length === 0) return muted('There is no sample of this type.');
  const fields = table(['Field', 'Offset', 'Bytes', 'Kind', 'First sample'], (samples[0].fields ?? []).map((field, index) => [
    element('span', { class: colourOf(index), 'data-field': field.path }, field.path),
    field.offset, field.size, field.kind, element('code', {}, valueOf(samples[0], field))]));
  const mark = ({ target, currentTarget }) => currentTarget.querySelectorAll('.hex .field').forEach(
    cell => cell.classList.toggle('chosen', cell.dataset.field === target.dataset.field));
  return element('div', { onpointerover: mark, onpointerleave: mark }, samples.map(hexDump),
    element('div', { class: 'scrolls', tabindex: 0, role: 'group', 'aria-label': `Fields of ${name}` }, fields));
}
