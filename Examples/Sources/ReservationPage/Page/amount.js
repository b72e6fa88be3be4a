// The quantity field of an item, and the button that requests that quantity.
import { button, enable, make } from './dom.js';
import { isOnSale } from './opening.js';
import { asked } from './reserve.js';
import { t } from './words.js';

/** The largest quantity that the service accepts in one line. */
const MOST = 1000;

export class Amount {
  /**
   * @param {import('./goods.js').Item} item
   * @param {(quantity: number) => void} onChoice
   */
  constructor(item, onChoice) {
    this.item = item;
    this.input = make('input', {
      type: 'number', value: '1', min: '1', max: String(Math.min(item.limit ?? MOST, MOST)), required: '',
      'aria-label': item.kind === 'night' ? t.rooms : t.quantity,
    });
    const less = make('button', { type: 'button', 'aria-label': t.fewer }, '−');
    const more = make('button', { type: 'button', 'aria-label': t.more }, '+');
    less.addEventListener('click', () => this.input.stepDown());
    more.addEventListener('click', () => this.input.stepUp());
    const text = item.queued ? t.lineUp : t.add;
    this.button = button(
      text, () => this.input.reportValidity() && onChoice(this.input.valueAsNumber),
      { class: 'primary', 'aria-label': `${text}: ${item.label}` });
    this.element = make('div', { class: 'row' }, make('div', { class: 'stepper' }, less, this.input, more), this.button);
  }

  /**
   * The button is disabled while a request is pending, because a buyer who clicks again does not want twice as many.
   * @param {boolean} isInStock
   */
  paint(isInStock) { enable(this.button, isInStock && isOnSale(this.item) && asked(this.item.id).length === 0); }
}
