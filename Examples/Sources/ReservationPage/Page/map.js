// The drawing of a hall, one part at a time, and the way through it by keys and by search.
import { field, make, setText } from './dom.js';
import { layOut } from './labels.js';
import { t } from './words.js';

/** @typedef {import('./labels.js').Row} Row */

/** @type {Record<string, number[]>} By rows, and by seats. */
const STEPS = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0], Home: [0, -Infinity], End: [0, Infinity] };
/** More seats than this are a numbering rather than a row, and are wrapped like text. */
const LONGEST_ROW = 60;

/** @type {<Value>(values: Value[], place: number) => Value} */
const nearest = (values, place) => values[Math.max(0, Math.min(values.length - 1, place))];
/** @type {(rows: Row[]) => string[]} */
const labelsOf = rows => rows.flatMap(row => row.seats.map(seat => seat.label));
/** @type {(label: string) => string} Without case and punctuation, but `1-12` stays apart from `11-2`. */
const plain = label => label.toLowerCase().match(/\d+|\p{L}+/gu)?.join(' ') ?? label;

export class SeatMap {
  /**
   * @param {string} title
   * @param {(label: string) => void} onChoice
   * @param {() => void} onDrawn called when there are new buttons to paint
   */
  constructor(title, onChoice, onDrawn) {
    this.onDrawn = onDrawn;
    /** @type {Row[][]} */
    this.parts = [];
    /** @type {string[][]} Of each part. */
    this.labels = [];
    /** @type {Map<string, HTMLElement>} Of the part that is drawn. */
    this.buttons = new Map();
    /** The seat that the Tab key reaches; from there, arrow keys go on. */
    this.roving = '';
    this.map = make('div', { class: 'map', role: 'group', 'aria-label': title, 'aria-describedby': 'map-help' });
    this.chooser = make('select');
    this.search = make('input', { type: 'search', enterkeyhint: 'search' });
    this.tools = make('form', { class: 'row', hidden: '' }, field(t.part, this.chooser), field(t.findSeat, this.search));
    const frame = make('div', { class: 'map-frame' }, this.map);
    // A phone shows no scroll bar.
    const hint = make('p', { class: 'muted', hidden: '' }, t.scrollSeats);
    new ResizeObserver(() => {
      hint.hidden = this.map.offsetWidth <= frame.clientWidth && this.map.offsetHeight <= frame.clientHeight;
    }).observe(this.map);
    this.element = make('div', {}, this.tools, frame, hint);
    this.chooser.addEventListener('change', () => this.draw(this.chooser.selectedIndex));
    this.search.addEventListener('input', () => this.search.setCustomValidity(''));
    this.tools.addEventListener('submit', event => { event.preventDefault(); this.find(); });
    this.map.addEventListener('keydown', event => this.move(event));
    this.map.addEventListener('click', event => {
      const label = /** @type {HTMLElement} */ (event.target).dataset.seat;
      // The second half of a double click would give the seat up again.
      if (!label || event.detail > 1 && label === this.roving) return;
      this.focus(label);
      onChoice(label);
    });
  }

  /** @param {Iterable<string>} labels all seats of the hall */
  setSeats(labels) {
    const hadFocus = this.map.contains(document.activeElement);
    const before = this.chooser.selectedIndex;
    this.parts = layOut(labels);
    this.labels = this.parts.map(labelsOf);
    this.chooser.replaceChildren(...this.parts.map(() => make('option')));
    this.tools.hidden = this.parts.length < 2;
    const part = this.partOf(this.roving);
    this.draw(part >= 0 ? part : Math.max(0, Math.min(before, this.parts.length - 1)));
    if (hadFocus) this.buttons.get(this.roving)?.focus({ preventScroll: true });
  }

  /** @param {(label: string) => boolean} isFree */
  countFree(isFree) {
    for (const [part, labels] of this.labels.entries()) {
      setText(this.chooser.options[part], t.partOf(labels[0], labels[labels.length - 1], labels.filter(isFree).length));
    }
  }

  /** @param {string} label */
  partOf(label) { return this.labels.findIndex(labels => labels.includes(label)); }

  /** @param {number} part */
  draw(part) {
    const rows = this.parts[part] ?? [];
    const isWrapped = (/** @type {Row} */ row) => !row.name || rows.length === 1 || row.seats.length > LONGEST_ROW;
    const straight = rows.filter(row => !isWrapped(row));
    this.chooser.selectedIndex = part;
    this.buttons.clear();
    this.map.style.setProperty('--seats', String(Math.max(1, ...straight.map(row => row.seats.length))));
    this.map.replaceChildren(...rows.flatMap(row => [
      make('span', { class: 'row-name', 'aria-hidden': 'true' }, row.name),
      make('div', { class: isWrapped(row) ? 'map-row wrapped' : 'map-row' }, ...row.seats.map(({ label, short }) => {
        const seat = make('button', { type: 'button', tabindex: '-1', 'data-seat': label }, short);
        this.buttons.set(label, seat);
        return seat;
      })),
    ]));
    this.rove(this.buttons.has(this.roving) ? this.roving : rows[0]?.seats[0].label ?? '');
    this.onDrawn();
  }

  /** @param {string} label */
  rove(label) {
    this.buttons.get(this.roving)?.setAttribute('tabindex', '-1');
    this.roving = label;
    this.buttons.get(label)?.setAttribute('tabindex', '0');
  }

  /** @param {string} label */
  focus(label) {
    if (!this.buttons.has(label)) this.draw(this.partOf(label));
    this.rove(label);
    this.buttons.get(label)?.focus();
  }

  find() {
    const wanted = plain(this.search.value);
    const labels = this.labels.flat();
    const found = labels.find(label => plain(label) === wanted) ?? labels.find(label => plain(label).includes(wanted));
    if (found) return this.focus(found);
    this.search.setCustomValidity(t.noSuchSeat(labels[0]));
    this.search.reportValidity();
  }

  /** @param {KeyboardEvent} event */
  move(event) {
    const step = STEPS[event.key];
    const label = /** @type {HTMLElement} */ (event.target).dataset.seat;
    if (!step || !label) return;
    event.preventDefault();
    const rows = this.parts.flat();
    const placeIn = (/** @type {Row} */ row) => row.seats.findIndex(seat => seat.label === label);
    const row = rows.findIndex(row => placeIn(row) >= 0);
    this.focus(nearest(nearest(rows, row + step[0]).seats, placeIn(rows[row]) + step[1]).label);
  }
}
