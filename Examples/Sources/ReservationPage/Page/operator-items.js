// The paged table of each item's sold, held and available units, with buttons that close and reopen its sale.
import { arrange, button, byId, enable, keepingFocus, make, setText } from './dom.js';
import { hasEnded, isUpcoming } from './opening.js';
import { itemsMatching } from './operator-catalogue.js';
import { admin, lookSoon } from './operator-common.js';
import { withReason } from './operator-dialog.js';
import { showNights } from './operator-nights.js';
import { phrase, t } from './operator-words.js';

/** @typedef {import('./operator-catalogue.js').Item} Item */
/**
 * @typedef {Record<'id' | 'label' | 'strategy', string>
 *   & Record<'capacity' | 'sold' | 'held' | 'available' | 'version' | 'refused' | 'retries' | 'staleFences', number>} Stock
 */

const PAGE = 10;
const filter = /** @type {HTMLInputElement} */ (byId('items-filter'));
let page = 0;
/** @type {Item[]} */
export let shownItems = [];

/** @param {Item} item */
async function toggleSale(item) {
  const { id, label: subject, closed } = item;
  const effect = hasEnded(item) ? t.reopenEnded : isUpcoming(item) ? t.reopenUpcoming : t.reopenHelp;
  const [verb, title, help] = closed ? ['reopen', t.reopenItem, effect] : ['close', t.closeItem, t.closeHelp];
  await withReason({ title, subject, help }, reason => admin('POST', `items/${encodeURIComponent(id)}/${verb}`, { body: { reason } }));
  lookSoon();
}

/**
 * A row is kept while its item is shown, so that its buttons keep the focus and lose no click.
 * @param {Item} item
 */
function itemRow({ id, kind, label }) {
  const toggle = button('', () => shownItems.filter(item => item.id === id).forEach(toggleSale));
  const nights = kind !== 'night' ? '' : make(
    'p', { class: 'muted' }, t.allNights, ' ',
    button(t.byNight, () => showNights(id), { class: 'linked', 'aria-label': `${t.byNight}: ${label}` }));
  return make(
    'tr', {}, make('th', { scope: 'row' }, label, ' ', make('span', { class: 'badge' }), nights),
    ...[0, 1, 2].map(() => make('td', { class: 'number' })), make('td', { class: 'action' }, toggle));
}

const rows = () => [.../** @type {HTMLTableSectionElement} */ (byId('items')).rows];

/**
 * A sale that is running has no badge.
 * @param {HTMLTableRowElement} row
 * @param {Item} item
 */
function paintSale(row, item) {
  const badge = /** @type {HTMLElement} */ (row.querySelector('.badge'));
  const states = [item.closed && t.closed, hasEnded(item) && t.ended, isUpcoming(item) && t.upcoming].filter(Boolean);
  setText(badge, states.join(' · '));
  badge.hidden = !states.length;
}

export function showItems(wanted = page) {
  const found = itemsMatching(filter.value);
  const pages = Math.max(1, Math.ceil(found.length / PAGE));
  page = Math.max(0, Math.min(wanted, pages - 1));
  shownItems = found.slice(page * PAGE, (page + 1) * PAGE);
  keepingFocus(byId('items-title'), () => arrange(byId('items'), shownItems, item => JSON.stringify([item.id, item.label]), itemRow));
  for (const [place, row] of rows().entries()) {
    const { closed, label } = shownItems[place];
    const [toggle, text] = [row.cells[4].children[0], closed ? t.reopen : t.close];
    paintSale(row, shownItems[place]);
    setText(toggle, text);
    toggle.setAttribute('aria-label', `${text}: ${label}`);
  }
  setText(byId('items-range'), found.length ? phrase.range(page * PAGE + 1, page * PAGE + shownItems.length, found.length) : t.noItems);
  byId('items-pager').hidden = pages === 1;
  enable(byId('items-previous'), page > 0);
  enable(byId('items-next'), page < pages - 1);
}

/** @param {Map<string, Stock>} stocks */
export function paintStock(stocks) {
  for (const [place, row] of rows().entries()) {
    paintSale(row, shownItems[place]);
    const stock = stocks.get(shownItems[place].id);
    if (!stock) continue;
    [stock.sold, stock.held, stock.available].forEach((count, index) => setText(row.cells[index + 1], phrase.count(count)));
    row.classList.toggle('full', stock.available === 0 && stock.capacity > 0);
  }
}

export function beginItems() {
  const turnTo = (/** @type {number} */ wanted) => {
    showItems(wanted);
    lookSoon();
  };
  filter.addEventListener('input', () => turnTo(0));
  byId('items-previous').addEventListener('click', () => turnTo(page - 1));
  byId('items-next').addEventListener('click', () => turnTo(page + 1));
}
