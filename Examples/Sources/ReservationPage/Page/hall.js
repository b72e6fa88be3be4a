// An item with seats: tracks the state of each seat, and handles clicks on seats.
import { askIfChanged } from './api.js';
import { BestSeats } from './best.js';
import { seatName } from './catalogue.js';
import { button, enable, make } from './dom.js';
import { freeOf } from './goods.js';
import { news, owned } from './holds.js';
import { partsOf } from './layout.js';
import { SeatMap } from './map.js';
import { hasEnded, isOnSale } from './opening.js';
import { learnLayout } from './places.js';
import { asked, hold, remove } from './reserve.js';
import { t } from './words.js';

/** Milliseconds until a layout that could not be read is asked for again. */
const RETRY = 3000;

export class Hall {
  /** @param {import('./goods.js').Item} item */
  constructor(item) {
    this.item = item;
    this.stock = { capacity: 0, held: 0, available: 0 };
    /** @type {Map<string, import('./goods.js').Level>} */
    this.levels = new Map();
    /** @type {Map<string | undefined, string>} The states of the seats that this buyer has, or has asked for. */
    this.mine = new Map();
    /** @type {Set<string>} With a waiting line, a party picks all its seats first, so that it waits only once. */
    this.picked = new Set();
    /** @type {import('./layout.js').Layout & {tag?: string}} */
    this.layout = { sections: [] };
    /** Settles when the seats are drawn. */
    this.drawing = Promise.resolve();
    this.best = new BestSeats(item, label => freeOf(this.levels.get(label)) > 0);
    this.left = make('p', { class: 'muted left' });
    this.map = new SeatMap(item, label => this.choose(label), () => this.paint());
    this.lineUp = button('', () => {
      const lines = this.lines(...this.picked);
      this.picked.clear();
      hold(lines);
    }, { class: 'primary' });
    const legend = ['free', 'held', 'yours', 'sold'].map(
      state => make('li', {}, make('span', { class: `seat sample ${state}` }), t.seatStates[state]));
    this.element = make(
      'div', {}, this.left, this.best.element, this.map.element, make('ul', { class: 'legend', 'aria-hidden': 'true' }, ...legend),
      item.queued ? make('div', { class: 'row' }, this.lineUp) : '');
  }

  /** @param {string[]} labels */
  lines(...labels) { return labels.map(seat => ({ item: this.item.id, seat, quantity: 1 })); }

  /**
   * @param {import('./goods.js').Stock} stock
   * @param {boolean} isWhole
   */
  onStock(stock, isWhole) {
    const count = this.levels.size;
    const hasNew = stock.buckets.some(level => level.capacity && !this.levels.has(level.seat ?? ''));
    this.stock = stock;
    if (isWhole) this.levels.clear();
    for (const level of stock.buckets) {
      const label = level.seat ?? '';
      // A seat without capacity was taken out of the hall.
      if (level.capacity) this.levels.set(label, level);
      else this.levels.delete(label);
      if (!freeOf(level)) this.picked.delete(label);
    }
    const hasOtherSeats = hasNew || this.levels.size !== count;
    if (hasOtherSeats || isWhole && count) this.redraw(hasOtherSeats);
    this.countFree();
  }

  countFree() { this.map.countFree(label => freeOf(this.levels.get(label)) > 0); }

  /**
   * Fetches the layout. Until the service answers, the seats are arranged by their labels.
   * @param {boolean} hasOtherSeats
   */
  redraw(hasOtherSeats) {
    this.drawing = this.drawing.then(async () => {
      const layout = await askIfChanged(`/v1/items/${encodeURIComponent(this.item.id)}/layout`, this.layout.tag).catch(() => {
        setTimeout(() => this.element.isConnected && this.redraw(false), RETRY);
      });
      if (!layout && !hasOtherSeats) return;
      this.layout = layout ?? this.layout;
      if (layout) learnLayout(this.item.id, layout);
      this.best.setLayout(this.layout);
      this.map.setParts(partsOf(this.layout, this.levels.keys()));
      this.countFree();
      news.dispatchEvent(new Event('change'));
    });
  }

  /** @param {string} label */
  stateOf(label) {
    const level = this.levels.get(label);
    return this.mine.get(label) ?? (level?.sold ? 'sold' : level?.held ? 'held' : this.picked.has(label) ? 'picked' : 'free');
  }

  /** @param {string} label */
  choose(label) {
    const state = this.stateOf(label);
    if (state === 'yours') remove(this.lines(label));
    else if (state === 'picked') this.picked.delete(label);
    else if (!isOnSale(this.item)) return;
    else if (state === 'free' && this.item.queued) this.picked.add(label);
    else if (state === 'free') hold(this.lines(label));
    this.paint();
  }

  paint() {
    const { id } = this.item;
    const yours = owned(id, 'held');
    this.mine.clear();
    for (const [state, lines] of Object.entries({ yours, booked: owned(id, 'confirmed'), pending: asked(id) })) {
      for (const line of lines) this.mine.set(line.seat, state);
    }
    const isOpen = isOnSale(this.item);
    for (const [label, seat] of this.map.buttons) {
      const state = this.stateOf(label);
      const classes = state === 'booked' ? 'seat yours booked' : `seat ${state}${state === 'free' && !isOpen ? ' waiting' : ''}`;
      if (seat.className === classes) continue;
      seat.className = classes;
      seat.title = `${seatName(id, label)}: ${t.seatStates[state]}`;
      seat.setAttribute('aria-label', `${seatName(id, label)}, ${t.seatStates[state]}`);
      enable(seat, ['picked', 'yours'].includes(state) || state === 'free' && isOpen);
    }
    const { available, capacity, held } = this.stock;
    this.left.textContent = hasEnded(this.item) ? '' : t.seatsLeft(available, capacity, Math.max(0, held - yours.length));
    this.lineUp.textContent = t.lineUpFor(this.picked.size);
    enable(this.lineUp, this.picked.size > 0 && isOpen);
    this.best.paint();
  }
}
