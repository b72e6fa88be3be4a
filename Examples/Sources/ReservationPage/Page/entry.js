// One row of the cart or of a reservation: a seat, a stay, or a quantity of an item.
import { describe, name } from './catalogue.js';
import { button, make } from './dom.js';

/** @typedef {import('./goods.js').Line} Line */

/**
 * @param {Line[]} entry
 * @param {{all: string, one: string, night: string} | null} words for the buttons that give it up; `null` for no buttons
 * @param {(lines: Line[]) => void} giveUp
 */
export function entryElement(entry, words, giveUp) {
  const [what, detail] = describe(entry);
  const buttons = make('div', { class: 'buttons' });
  /** @type {(text: string, lines: Line[]) => void} */
  const offer = (text, lines) => buttons.append(button(text, () => giveUp(lines), { 'aria-label': `${text}: ${name(entry)}` }));
  if (words) {
    if (entry[0].quantity > 1) offer(words.one, entry.map(line => ({ ...line, quantity: 1 })));
    if (entry.length > 1) offer(words.night, entry.slice(-1));
    offer(words.all, entry);
  }
  return make('li', { class: 'entry' }, make('div', {}, make('strong', {}, what), make('p', { class: 'muted' }, detail)), buttons);
}
