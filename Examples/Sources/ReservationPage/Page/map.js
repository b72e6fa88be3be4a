// Draws a hall one section at a time, with navigation by the overview, the keyboard and search.
import { button, enable, field, make, setText } from './dom.js';
import { widthOf } from './layout.js';
import { placeName, wordsOf } from './places.js';
import { t } from './words.js';

/** @typedef {import('./layout.js').Part} Part */

/** @type {Record<string, number[]>} How far each key moves, as [rows, seats]. */
const STEPS = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0], Home: [0, -Infinity], End: [0, Infinity] };
/** In half seats. A hall with a wider section gets more of the window. */
const NARROW = 44;

/** @type {<Value>(values: Value[], place: number) => Value} */
const nearest = (values, place) => values[Math.max(0, Math.min(values.length - 1, place))];

export class SeatMap {
  /**
   * @param {import('./goods.js').Item} item
   * @param {(label: string) => void} onChoice
   * @param {() => void} onDrawn called when there are new buttons to paint
   */
  constructor(item, onChoice, onDrawn) {
    this.item = item.id;
    this.onDrawn = onDrawn;
    /** @type {Part[]} */
    this.parts = [];
    this.drawn = 0;
    /** @type {Map<string, HTMLElement>} The buttons of the part that is drawn. */
    this.buttons = new Map();
    /** The seat that the Tab key focuses. The arrow keys move on from there. */
    this.roving = '';
    this.map = make('div', { class: 'map', role: 'group', 'aria-label': item.label, 'aria-describedby': 'map-help' });
    this.overview = make('div', { class: 'sections', role: 'group', 'aria-label': t.sections, hidden: '' });
    this.search = make('input', { type: 'search', enterkeyhint: 'search' });
    this.tools = make('form', { class: 'row', hidden: '' }, field(t.findSeat, this.search));
    const frame = make('div', { class: 'map-frame' }, this.map);
    // A phone shows no scroll bar.
    const hint = make('p', { class: 'muted', hidden: '' }, t.scrollSeats);
    // These buttons show that the rows continue, which is not obvious if the frame's edge falls on an aisle.
    const [left, right] = [-1, 1].map(side => button(
      side < 0 ? t.seatsToLeft : t.seatsToRight, () => frame.scrollBy({ left: side * frame.clientWidth * 0.7 })));
    const sides = make('div', { class: 'map-sides', hidden: '' }, left, right);
    const showSides = () => {
      sides.hidden = frame.scrollWidth <= frame.clientWidth + 1;
      enable(left, frame.scrollLeft > 1);
      enable(right, frame.scrollLeft + frame.clientWidth < frame.scrollWidth - 1);
    };
    frame.addEventListener('scroll', showSides);
    new ResizeObserver(() => {
      hint.hidden = this.map.offsetWidth <= frame.clientWidth && this.map.offsetHeight <= frame.clientHeight;
      // The best seats are in the middle.
      if (this.parts[this.drawn]?.hasStage && !this.map.contains(document.activeElement)) {
        frame.scrollLeft = (frame.scrollWidth - frame.clientWidth) / 2;
      }
      showSides();
    }).observe(this.map);
    this.element = make('div', {}, this.overview, sides, frame, hint, this.tools);
    this.search.addEventListener('input', () => this.search.setCustomValidity(''));
    this.tools.addEventListener('submit', event => { event.preventDefault(); this.find(); });
    this.map.addEventListener('keydown', event => this.move(event));
    this.map.addEventListener('click', event => {
      const label = /** @type {HTMLElement} */ (event.target).dataset.seat;
      // The second click of a double click would release the seat again.
      if (!label || event.detail > 1 && label === this.roving) return;
      this.focus(label);
      onChoice(label);
    });
  }

  /** @param {Part[]} parts */
  setParts(parts) {
    const hadFocus = this.map.contains(document.activeElement);
    this.parts = parts;
    this.overview.replaceChildren(...parts.map(({ name }, part) => {
      const choice = button('', () => this.draw(part));
      choice.append(make('strong', {}, name), ' ', make('span', { class: 'muted' }));
      return choice;
    }));
    this.overview.hidden = parts.length < 2;
    this.tools.hidden = parts.length < 2;
    this.map.classList.toggle('wide', parts.some(part => widthOf(part) > NARROW));
    const part = this.partOf(this.roving);
    this.draw(part >= 0 ? part : Math.max(0, Math.min(this.drawn, parts.length - 1)));
    if (hadFocus) this.buttons.get(this.roving)?.focus({ preventScroll: true });
  }

  /** @param {(label: string) => boolean} isFree */
  countFree(isFree) {
    for (const [part, count] of this.overview.querySelectorAll('span').entries()) {
      setText(count, t.freeSeats(this.parts[part].labels.filter(isFree).length));
    }
  }

  /** @param {string} label */
  partOf(label) { return this.parts.findIndex(({ labels }) => labels.includes(label)); }

  /** @param {number} index */
  draw(index) {
    const part = this.parts[index] ?? { name: '', rows: [], labels: [], hasStage: false };
    this.drawn = index;
    for (const [other, choice] of [...this.overview.children].entries()) choice.setAttribute('aria-pressed', String(other === index));
    this.buttons.clear();
    this.map.style.setProperty('--halves', String(widthOf(part)));
    this.map.replaceChildren(part.hasStage ? make('p', { class: 'stage' }, t.stage) : '', ...part.rows.flatMap(row => [
      make('span', { class: 'row-name', 'aria-hidden': 'true' }, row.name),
      make('div', { class: row.isWrapped ? 'map-row wrapped' : 'map-row' }, ...row.seats.map(({ label, short, column }) => {
        const seat = make('button', { type: 'button', tabindex: '-1', 'data-seat': label }, short);
        seat.style.gridColumn = `${column + 1} / span 2`;
        this.buttons.set(label, seat);
        return seat;
      })),
    ]));
    this.rove(this.buttons.has(this.roving) ? this.roving : part.labels[0] ?? '');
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
    if (!this.buttons.has(label) && this.partOf(label) >= 0) this.draw(this.partOf(label));
    this.rove(label);
    this.buttons.get(label)?.focus();
  }

  find() {
    const wanted = wordsOf(this.search.value);
    const seats = this.parts.flatMap(part => part.labels).map(seat => {
      const name = placeName({ item: this.item, seat });
      return { seat, name, words: wordsOf(name) };
    });
    const found = seats.find(({ words }) => words === wanted) ?? seats.find(({ words }) => ` ${words} `.includes(` ${wanted} `))
      ?? seats.find(({ seat, words }) => words.includes(wanted) || wordsOf(seat) === wanted);
    if (found) return this.focus(found.seat);
    this.search.setCustomValidity(t.noSuchSeat(seats[0].name));
    this.search.reportValidity();
  }

  /** @param {KeyboardEvent} event */
  move(event) {
    const step = STEPS[event.key];
    const label = /** @type {HTMLElement} */ (event.target).dataset.seat;
    if (!step || !label) return;
    event.preventDefault();
    const rows = this.parts.flatMap(part => part.rows);
    const row = rows.findIndex(({ seats }) => seats.some(seat => seat.label === label));
    const place = rows[row].seats.findIndex(seat => seat.label === label);
    const distance = (/** @type {{column: number}} */ seat) => Math.abs(seat.column - rows[row].seats[place].column);
    const { seats } = nearest(rows, row + step[0]);
    this.focus((step[0] ? [...seats].sort((a, b) => distance(a) - distance(b))[0] : nearest(seats, place + step[1])).label);
  }
}
