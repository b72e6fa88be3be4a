// The table of items, where their sale is closed and reopened, and the lists to choose one from.
import { $, admin, button, make } from './operator-common.js';
import { withReason } from './operator-dialog.js';
import { phrase, t } from './operator-words.js';

/**
 * @typedef {Record<'id' | 'kind' | 'title' | 'strategy', string> & Record<'closed' | 'demo', boolean>
 *   & Record<'capacity' | 'sold' | 'held' | 'available' | 'refused' | 'retries' | 'staleFences', number>} Item
 */

/** Kept from one second to the next, so that its button keeps the focus and loses no click. */
class ItemRow {
  /** @param {Item} item */
  constructor(item) {
    this.item = item;
    this.head = make('th');
    this.head.scope = 'row';
    this.strategy = make('td');
    this.stock = make('td');
    this.numbers = [0, 1, 2].map(() => make('td', 'number'));
    this.switch = button('', () => this.toggle());
    this.element = make('tr', '', this.head, this.strategy, this.stock, ...this.numbers, make('td', 'action', this.switch));
  }

  /** @param {Item} item */
  paint(item) {
    this.item = item;
    this.head.replaceChildren(item.title, ' ', item.closed ? make('span', 'badge', t.closed) : '');
    this.strategy.textContent = item.strategy;
    this.stock.replaceChildren(bar(item), make('span', 'muted', phrase.stockText(item.sold, item.held, item.available)));
    [item.refused, item.retries, item.staleFences].forEach((number, index) => { this.numbers[index].textContent = `${number}`; });
    const label = item.closed ? t.reopen : t.close;
    if (this.switch.textContent !== label) this.switch.textContent = label;
    this.switch.setAttribute('aria-label', `${label}: ${item.title}`);
  }

  async toggle() {
    const { id, title: subject, closed } = this.item;
    const [verb, title, help] = closed ? ['reopen', t.reopenItem, t.reopenHelp] : ['close', t.closeItem, t.closeHelp];
    const path = `items/${encodeURIComponent(id)}/${verb}`;
    const answer = await withReason({ title, subject, help }, reason => admin('POST', path, { body: { reason } }));
    if (answer) this.paint({ ...this.item, closed: !closed });
  }
}

/** @type {Map<string, ItemRow>} */
let rows = new Map();

/** @param {string} id */
export const titleOf = id => rows.get(id)?.item.title ?? id;

/** @param {Item} item */
function bar({ sold, held, capacity }) {
  const element = make('div', 'bar');
  element.setAttribute('aria-hidden', 'true');
  for (const [part, count] of Object.entries({ sold, held })) {
    element.appendChild(make('span', part)).style.width = `${100 * count / Math.max(1, capacity)}%`;
  }
  return element;
}

/**
 * Leaves a list alone that has these items already: it may be open.
 * @param {string} name
 * @param {{id: string, title: string}[]} items
 */
function offer(name, items) {
  const select = /** @type {HTMLSelectElement} */ ($(name));
  const { options, value } = select;
  const isSame = options.length === items.length
    && items.every(({ id, title }, index) => options[index].value === id && options[index].textContent === title);
  if (!isSame) select.replaceChildren(...items.map(({ id, title }) => new Option(title, id, false, id === value)));
}

/** @param {Item[]} items */
export function paintItems(items) {
  if (items.length !== rows.size || items.some(item => !rows.has(item.id))) {
    rows = new Map(items.map(item => [item.id, rows.get(item.id) ?? new ItemRow(item)]));
    $('items').replaceChildren(...[...rows.values()].map(row => row.element));
  }
  for (const item of items) rows.get(item.id)?.paint(item);
  offer('search-item', [{ id: '', title: t.any }, ...items]);
  // What virtual buyers confirm stays sold.
  const drops = items.filter(item => item.demo && !item.closed && item.id.startsWith('drop-'));
  offer('rush-item', drops);
  $('rush-card').hidden = drops.length === 0;
}
