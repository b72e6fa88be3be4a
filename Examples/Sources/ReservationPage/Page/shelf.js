// The items on offer, with one card each. A large shop is paged, and only the visible items get live updates.
import { listen } from './api.js';
import { shop, strategies } from './catalogue.js';
import { arrange, button, byId, enable, keepingFocus, make, setText } from './dom.js';
import { Hall } from './hall.js';
import { compareWith, news } from './holds.js';
import { naturally } from './labels.js';
import { Room } from './nights.js';
import { hasEnded, isOnSale, saleNote, setClock } from './opening.js';
import { Counter } from './poster.js';
import { t } from './words.js';

/** @typedef {import('./goods.js').Item} Item */

const PAGE = 10;
const VIEWS = { seat: Hall, night: Room, counted: Counter };

/** @type {(item: Item) => number} Items on sale come first, and ended sales last. */
const rank = item => isOnSale(item) ? 0 : hasEnded(item) ? 2 : 1;

export class Shelf {
  /** @param {(isConnected: boolean) => void} onConnection */
  constructor(onConnection) {
    this.onConnection = onConnection;
    /** @type {Map<string, {item: Item, card: HTMLElement, note: HTMLElement, view: Hall | Room | Counter}>} */
    this.cards = new Map();
    this.page = 0;
    this.followed = '';
    this.knowsTime = false;
    this.stop = () => {};
    this.search = /** @type {HTMLInputElement} */ (byId('search'));
    this.previous = button(t.previous, () => this.show(this.page - 1));
    this.next = button(t.next, () => this.show(this.page + 1));
    this.range = make('span', { class: 'muted', role: 'status' });
    byId('finder').append(make('div', { class: 'pager' }, this.previous, this.range, this.next));
    this.search.addEventListener('input', () => this.show(0));
    news.addEventListener('change', () => this.cards.forEach(({ view }) => view.paint()));
    news.addEventListener('seated', event => {
      const { item, seat } = /** @type {CustomEvent} */ (event).detail;
      const view = this.cards.get(item)?.view;
      if (view instanceof Hall) view.map.focus(seat);
    });
    setInterval(() => this.tick(), 200);
  }

  /** Updates the countdowns, and repaints an item when its sale opens or closes. */
  tick() {
    for (const { item, card, note, view } of this.cards.values()) {
      setText(note, saleNote(item));
      card.classList.toggle('ended', hasEnded(item));
      if (card.classList.contains('off-sale') !== isOnSale(item)) continue;
      card.classList.toggle('off-sale');
      view.paint();
    }
  }

  show(page = this.page) {
    const isLarge = shop.items.length > PAGE;
    const wanted = isLarge ? this.search.value.trim().toLowerCase() : '';
    const found = shop.items.filter(item => item.label.toLowerCase().includes(wanted));
    if (!shop.demo) found.sort((a, b) => rank(a) - rank(b) || naturally(a.label, b.label));
    const pages = Math.max(1, Math.ceil(found.length / PAGE));
    this.page = Math.min(page, pages - 1);
    byId('finder').hidden = !isLarge;
    setText(this.range, `${this.page + 1} / ${pages}`);
    enable(this.previous, this.page > 0);
    enable(this.next, this.page < pages - 1);
    setText(byId('shelf-empty'), found.length ? '' : wanted ? t.nothingFound : t.nothingOnSale);
    this.follow(found.slice(this.page * PAGE, (this.page + 1) * PAGE));
  }

  /** @param {Item[]} items */
  follow(items) {
    const looksOf = (/** @type {Item} */ item) => JSON.stringify([item, strategies.get(item.id)]);
    const looks = `[${items.map(looksOf)}]`;
    if (looks === this.followed) return;
    this.followed = looks;
    keepingFocus(byId('offer'), () => arrange(byId('shelf'), items, looksOf, item => this.card(item)));
    for (const [id, { card }] of this.cards) if (!card.isConnected) this.cards.delete(id);
    this.stop();
    if (items.length) this.stop = listen(items.map(item => item.id), this.onStock.bind(this), this.onConnection);
    else this.onConnection(true);
  }

  /** @param {Item} item */
  card(item) {
    const view = new VIEWS[item.kind](item);
    const tags = [shop.demo && `${t.strategy}: ${strategies.get(item.id)}`, item.limit && t.limit(item.limit, item.kind)];
    const note = make('p', { class: 'sale-note' });
    const card = make(
      'section', { class: `card item of-${item.kind}`, 'data-item': item.id, 'aria-label': item.label },
      make('div', { class: 'card-head' }, make('h2', {}, item.label), ...tags.filter(Boolean).map(tag => make('p', { class: 'tag' }, tag))),
      note, view.element, make('a', { class: 'shortcut', href: '#cart-title' }, t.toCart));
    // Hide the item until its stock is known.
    view.element.hidden = true;
    card.hidden = shop.demo;
    this.cards.set(item.id, { item, card, note, view });
    return card;
  }

  /**
   * @param {import('./goods.js').Stock} stock
   * @param {boolean} isWhole
   */
  onStock(stock, isWhole) {
    const shown = this.cards.get(stock.item);
    if (!shown) return;
    setClock(stock.serverTime);
    this.tick();
    shown.view.onStock(stock, isWhole);
    shown.view.paint();
    (shown.view instanceof Hall ? shown.view.drawing : Promise.resolve()).then(() => { shown.view.element.hidden = false; });
    // The demo's drops have no stock before a load test, and its theatre may have none.
    shown.card.hidden = shop.demo && stock.capacity === 0;
    if (!isWhole) compareWith(stock);
    if (this.knowsTime) return;
    // Sort again, because the items were first sorted by the buyer's clock.
    this.knowsTime = true;
    this.show();
  }
}
