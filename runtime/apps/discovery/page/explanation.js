// What the models looked at. docs/guides/explanations.md describes the member `explanation` of a result.
import { element, muted, table } from './dom.js';
import { senders } from './hex_view.js';
import { counted } from './numbers.js';

const signed = (value, digits = 2) => `${value < 0 ? '' : '+'}${value.toFixed(digits)}`;
const pathTable = path => table(['Step', 'Passed on'], path.map(({ step, passed }) => [step, passed]));

function salientBytes({ direction, offset, hex, saliency, attention }, scale) {
  const cells = saliency.map((value, index) => element('span', {
    class: `saliency-${[-0.5, -0.15, 0.15, 0.5].filter(edge => value > edge * scale).length}`,
    title: `byte ${offset + index}: ${signed(value)}`,
  }, hex.slice(2 * index, 2 * index + 2)));
  const attended = attention === undefined ? '' : `, with ${Math.round(100 * attention)} % of the attention`;
  return element('div', {}, muted(`From the ${senders[direction]}, from byte ${offset} on${attended}`), element('div', { class: 'hex' }, cells));
}

function decisionView(decision, index) {
  const scale = Math.max(1e-9, ...decision.messages.flatMap(message => message.saliency.map(Math.abs)));
  const parts = decision.confidence_parts.map(part => [part.name, `${signed(100 * part.contribution, 1)} %`]);
  const features = decision.features.map(({ name, member, contribution }) => [member ? `${name} (${member})` : name, signed(contribution)]);
  return element('details', { open: index === 0 ? '' : undefined },
    element('summary', {}, `${decision.subject}: ${decision.answer}`),
    element('p', {}, decision.reasons.join(' ')),
    decision.messages.map(message => salientBytes(message, scale)),
    decision.output !== '' && element('div', { class: 'columns' },
      element('div', {}, table(['Feature', decision.output],
        [['expected without evidence', signed(decision.expected)], ...features, ['in all', signed(decision.value)]])),
      element('div', {}, table(['Part', 'Confidence'], parts), pathTable(decision.path))));
}

export function explanationView({ path = [], protocol = [], format = [], further_borders: further, missing }) {
  return element('div', { class: 'explanation' },
    element('h3', {}, 'What the models looked at'),
    element('p', { class: 'muted' }, 'Blue bytes speak for an answer. Orange, underlined ones speak against it.'),
    [...protocol, ...format].map(decisionView),
    element('details', {}, element('summary', {}, 'The path through the stages'), pathTable(path)),
    further > 0 && muted(`Not explained: ${counted(further, 'further border')}.`),
    missing && element('p', { class: 'notice' }, `Missing for the ${missing}.`));
}
