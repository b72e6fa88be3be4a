// One reservation as the operator sees it, and what can be done with it.
import { admin, button, make } from './operator-common.js';
import { withReason } from './operator-dialog.js';
import { titleOf } from './operator-items.js';
import { phrase, states, t } from './operator-words.js';
import { language } from './words.js';

/**
 * @typedef {{item: string, seat?: string, night?: string, quantity: number}} Line
 * @typedef {Record<'id' | 'state' | 'holder' | 'createdAt', string>
 *   & {lines: Line[], reference?: string, replaces?: string, replacedBy?: string}} Reservation
 */

/** @param {Line} line */
function name({ item, seat, night, quantity }) {
  return [titleOf(item), seat ?? night].filter(Boolean).join(' · ') + (seat ? '' : ` × ${quantity}`);
}

/** @param {Reservation} reservation */
async function cancel({ id, lines }) {
  return withReason({ title: t.cancelHold, subject: lines.map(name).join(', '), help: t.cancelHelp }, async reason => {
    await admin('POST', `reservations/${id}/cancel`, { body: { reason } });
    return phrase.cancelled(id);
  });
}

/** @param {Reservation} reservation */
async function giveBack({ id, lines }) {
  const inputs = lines.map(({ quantity }) =>
    Object.assign(make('input'), { type: 'number', min: '0', max: `${quantity}`, value: `${quantity}`, required: true }));
  const chosen = () => lines.map((line, index) => ({ ...line, quantity: inputs[index].valueAsNumber })).filter(line => line.quantity > 0);
  // One key for all tries. Not randomUUID, which a page without TLS lacks.
  const key = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const question = {
    title: t.giveBackUnits, subject: id, help: t.giveBackHelp,
    fields: lines.map((line, index) => make('label', '', name(line), inputs[index])),
    check: () => chosen().length > 0 ? '' : t.nothingChosen,
  };
  return withReason(question, async reason => {
    const isWhole = lines.every((line, index) => inputs[index].valueAsNumber === line.quantity);
    const request = isWhole ? { body: { reason } } : { body: { reason, lines: chosen() }, key };
    const answer = await admin('POST', `reservations/${id}/return`, request);
    return isWhole ? phrase.returned(id) : phrase.partlyReturned(answer.id);
  });
}

/**
 * @param {Reservation} reservation
 * @param {(id: string) => void} onFollow the operator wants to see a linked one
 * @param {(news: string | null) => void} onAction told also after a refusal, which means that this entry is out of date
 */
export function entry(reservation, onFollow, onAction) {
  const { id, state, holder, reference, replaces, replacedBy, lines, createdAt } = reservation;
  /** @param {string | undefined} other */
  const link = other => other && button(other, () => onFollow(other), 'linked');
  const facts = make('dl');
  const all = { [t.number]: id, [t.holder]: holder, [t.reference]: reference, [t.replaces]: link(replaces), [t.replacedBy]: link(replacedBy) };
  for (const [term, value] of Object.entries(all)) {
    if (value) facts.append(make('dt', '', term), make('dd', '', value));
  }
  // "Returned" alone would hide that the buyer keeps a part.
  const badge = make('span', `badge is-${state}`, replacedBy ? t.changed : states[state]);
  const standing = make('p', 'muted', badge, ' ', new Date(createdAt).toLocaleString(language));
  const element = make('li', '', make('div', '', make('strong', '', lines.map(name).join(', ')), standing), facts);
  if (state === 'held') element.append(button(t.cancel, () => cancel(reservation).then(onAction)));
  if (state === 'confirmed') element.append(button(t.giveBack, () => giveBack(reservation).then(onAction)));
  return element;
}
