// A counted item, such as the demo's poster: how many are left, and how many the buyer wants.
import { Amount } from './amount.js';
import { make } from './dom.js';
import { units } from './goods.js';
import { owned } from './holds.js';
import { hold } from './reserve.js';
import { t } from './words.js';

export class Counter {
  /** @param {import('./goods.js').Item} item */
  constructor(item) {
    this.item = item;
    this.stock = { capacity: 0, held: 0, sold: 0, available: 0 };
    this.left = make('span', { class: 'left' });
    this.of = make('span', { class: 'muted' });
    this.sold = make('span', { class: 'sold' });
    this.held = make('span', { class: 'held' });
    this.bar = make('div', { class: 'bar', role: 'img' }, this.sold, this.held);
    this.note = make('p', { class: 'muted note' });
    this.amount = new Amount(item, quantity => hold([{ item: item.id, quantity }]));
    this.element = make('div', {}, make('p', { class: 'big' }, this.left, ' ', this.of), this.bar, this.note, this.amount.element);
  }

  /** @param {import('./goods.js').Stock} stock */
  onStock(stock) { this.stock = stock; }

  paint() {
    const { capacity, held, sold, available } = this.stock;
    this.left.textContent = String(available);
    this.of.textContent = t.of(capacity);
    this.sold.style.width = `${100 * sold / Math.max(1, capacity)}%`;
    this.held.style.width = `${100 * held / Math.max(1, capacity)}%`;
    this.bar.setAttribute('aria-label', t.stockText(sold, held, available));
    const others = held - units(owned(this.item.id, 'held'));
    this.note.textContent = others > 0 ? t.heldNow(others) : sold === capacity ? t.allSold : t.plenty;
    this.amount.paint(sold < capacity);
  }
}
