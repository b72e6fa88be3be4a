// The form by which a party asks for the best seats of a hall.
import { shop } from './catalogue.js';
import { button, enable, field, make } from './dom.js';
import { isOnSale } from './opening.js';
import { foundBefore, holdBest, isSeeking } from './reserve.js';
import { t } from './words.js';

/** Larger parties choose on the map. */
const LARGEST_PARTY = 12;

export class BestSeats {
  /**
   * @param {import('./goods.js').Item} item
   * @param {(label: string) => boolean} isFree
   */
  constructor(item, isFree) {
    this.item = item;
    this.isFree = isFree;
    /** @type {import('./layout.js').Layout['sections']} */
    this.sections = [];
    const most = Math.min(item.limit ?? LARGEST_PARTY, shop.cartLines, LARGEST_PARTY);
    this.count = make('select', {}, ...Array.from({ length: most }, (_, index) => new Option(String(index + 1))));
    this.count.value = String(Math.min(2, most));
    this.section = make('select');
    this.sectionField = field(t.section, this.section);
    this.button = button(t.findBest, () => this.search(), { class: 'primary' });
    this.element = make('div', { class: 'row best', hidden: '' }, field(t.partySize, this.count), this.sectionField, this.button);
  }

  /** @param {import('./layout.js').Layout} layout */
  setLayout({ sections }) {
    this.sections = sections;
    const { value } = this.section;
    const names = sections.map(({ name }) => name).filter(Boolean);
    this.section.replaceChildren(new Option(t.anySection, ''), ...names.map(name => new Option(name, name, false, name === value)));
    this.sectionField.hidden = sections.length < 2;
    // A waiting line takes only requests that name their seats.
    this.element.hidden = this.item.queued || !sections.length;
  }

  search() {
    const count = Number(this.count.value);
    const section = this.section.value || undefined;
    const own = foundBefore(this.item.id).map(line => line.seat);
    const rows = this.sections.filter(({ name }) => !section || name === section).flatMap(({ rows }) => rows);
    const fitsWithOwn = rows.some(({ seats }) => {
      const usable = seats.filter(({ seat }) => own.includes(seat) || this.isFree(seat));
      return usable.some(({ position }, index) => usable[index + count - 1]?.position === position + count - 1);
    });
    holdBest({ item: this.item.id, count, section, avoidSingles: true }, fitsWithOwn);
  }

  paint() { enable(this.button, isOnSale(this.item) && !isSeeking(this.item.id)); }
}
