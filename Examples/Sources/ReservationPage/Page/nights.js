// A room that is sold by the night: the dates of a stay, and how many rooms are left each night.
import { Amount } from './amount.js';
import { day, shop } from './catalogue.js';
import { field, make, setText } from './dom.js';
import { daysBetween, freeOf, later, today } from './goods.js';
import { hold } from './reserve.js';
import { language, t } from './words.js';

const shortDates = new Intl.DateTimeFormat(language, { month: 'numeric', day: 'numeric', timeZone: 'UTC' });

export class Room {
  /** @param {import('./goods.js').Item} item */
  constructor(item) {
    /** @type {Map<string, import('./goods.js').Level>} */
    this.levels = new Map();
    this.arrival = make('input', { type: 'date', required: '' });
    this.departure = make('input', { type: 'date', required: '' });
    this.calendar = make('ul', { class: 'nights', 'aria-label': t.roomsByNight });
    this.note = make('p', { class: 'muted note', role: 'status' });
    this.amount = new Amount(item, quantity => hold(this.nights().map(night => ({ item: item.id, night, quantity }))));
    this.element = make(
      'div', {}, make('div', { class: 'row' }, field(t.arrival, this.arrival), field(t.departure, this.departure)),
      this.calendar, this.note, this.amount.element);
    this.arrival.addEventListener('input', () => {
      if (this.arrival.validity.valid && !(this.length > 0)) this.departure.value = later(this.arrival.value, 1);
      this.paint();
    });
    this.departure.addEventListener('input', () => this.paint());
  }

  /** The length of the stay in nights, or `NaN` while a date is missing. */
  get length() { return daysBetween(this.arrival.value, this.departure.value); }

  nights(length = this.length) { return Array.from({ length }, (_, days) => later(this.arrival.value, days)); }

  /**
   * @param {import('./goods.js').Stock} stock
   * @param {boolean} isWhole
   */
  onStock(stock, isWhole) {
    if (isWhole) this.levels.clear();
    for (const level of stock.buckets) {
      if (level.capacity && (level.night ?? '') >= today()) this.levels.set(level.night ?? '', level);
      else this.levels.delete(level.night ?? '');
    }
    const nights = [...this.levels.keys()].sort();
    if (!nights.length) return;
    if (!this.arrival.min) {
      this.arrival.value = nights.find(night => freeOf(this.levels.get(night))) ?? nights[0];
      this.departure.value = later(this.arrival.value, 1);
    }
    const [min, max] = [nights[0], nights[nights.length - 1]];
    // Set the limits only if they have changed, because that disturbs a user who is typing a date.
    if (this.arrival.min === min && this.arrival.max === max) return;
    Object.assign(this.arrival, { min, max });
    Object.assign(this.departure, { min: later(min, 1), max: later(max, 1) });
  }

  /** @returns {string | undefined} why this stay cannot be asked for */
  obstacle() {
    if (!this.levels.size) return t.noNights;
    // The page may have been open past midnight.
    const first = this.arrival.min < today() ? today() : this.arrival.min;
    if (!this.arrival.validity.valid || this.arrival.value < first) return t.season(day(first), day(this.arrival.max));
    if (!(this.length > 0)) return t.chooseDates;
    if (this.length > shop.cartLines) return t.longestStay(shop.cartLines);
    const gone = this.nights().find(night => {
      const level = this.levels.get(night);
      return !level || level.sold === level.capacity;
    });
    return gone && t.noRoom(day(gone));
  }

  paint() {
    const free = (/** @type {string} */ night) => freeOf(this.levels.get(night));
    const obstacle = this.obstacle();
    setText(this.note, obstacle ?? t.roomsFree(Math.min(...this.nights().map(free)), this.length));
    this.amount.paint(!obstacle);
    const weeks = Math.max(2, Math.ceil(Math.min(this.length || 0, shop.cartLines) / 7));
    this.calendar.replaceChildren(...this.nights(this.arrival.validity.valid ? weeks * 7 : 0).map((night, days) => make(
      'li', { class: !free(night) ? 'full' : days < this.length ? 'chosen' : '', 'data-night': night },
      shortDates.format(new Date(night)), ' ', make('strong', {}, this.levels.has(night) ? t.roomsLeft(free(night)) : '–'))));
  }
}
