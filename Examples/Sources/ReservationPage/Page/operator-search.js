// The search for orders: its form, its pages, and the export.
import { Refusal } from './api.js';
import { byId } from './dom.js';
import { itemNamed, itemsMatching } from './operator-catalogue.js';
import { download, explain, session } from './operator-common.js';
import { entry } from './operator-reservation.js';
import { findOrders } from './operator-orders.js';
import { phrase, states, t } from './operator-words.js';
import { readLayouts } from './places.js';

/**
 * @typedef {object} Place
 * @property {Record<string, string>} fields the values of the form
 * @property {{next: string, count: number}[]} earlier each earlier page's end and number of orders
 */

const SUGGESTIONS = 20;
const form = /** @type {HTMLFormElement} */ (byId('search'));
const number = /** @type {HTMLInputElement} */ (byId('search-number'));
const item = /** @type {HTMLInputElement} */ (byId('search-item'));
/** Counts searches, because the response to an earlier search may arrive last. */
let latest = 0;

/** @returns {Record<string, string>} */
function filledIn() {
  return Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, `${value}`.trim()]).filter(([, value]) => value));
}

/** @param {Record<string, string>} fields */
function filtersOf(fields) {
  if (!fields.item) return fields;
  const named = itemNamed(fields.item);
  if (!named) throw new Refusal({ detail: t.whichItem });
  return { ...fields, item: named.id };
}

/**
 * @param {Place} place
 * @param {Awaited<ReturnType<typeof findOrders>>} page
 */
function paint(place, { orders, next }) {
  const { earlier } = place;
  byId('found').replaceChildren(...orders.map(order => entry(order, news => moveTo(place, news))));
  byId('newer').hidden = earlier.length === 0;
  byId('newer').onclick = () => moveTo({ ...place, earlier: earlier.slice(0, -1) });
  byId('older').hidden = !next;
  if (next) byId('older').onclick = () => moveTo({ ...place, earlier: [...earlier, { next, count: orders.length }] });
}

/**
 * @param {Place} place
 * @param {string | null} [news] a message to show instead of the count
 */
async function show(place, news) {
  const turn = ++latest;
  byId('search-error').textContent = '';
  try {
    const page = await findOrders(filtersOf(place.fields), place.earlier.at(-1)?.next);
    await readLayouts(page.orders.flat().flatMap(({ lines }) => lines), session.token);
    if (turn !== latest) return;
    paint(place, page);
    const [before, count] = [place.earlier.reduce((sum, { count }) => sum + count, 0), page.orders.length];
    const none = page.next ? t.nothingYet : before > 0 ? t.nothingOlder : Object.keys(place.fields).length ? t.nothingFound : t.noOrders;
    byId('search-status').textContent = news ?? (count > 0 ? phrase.shown(before + 1, before + count) : none);
  } catch (error) {
    if (turn !== latest) return;
    // Clear the old list, which could be mistaken for the result.
    paint(place, { orders: [] });
    byId('search-status').textContent = news ?? '';
    byId('search-error').textContent = explain(error);
  }
}

/**
 * Moves the focus to the top of the list first, because the clicked button disappears with the old list.
 * @param {Place} place
 * @param {string | null} [news]
 */
function moveTo(place, news) {
  byId('search-status').focus();
  show(place, news);
}

/** An order number identifies one order, so the filters are disabled while one is entered. */
function paintForm() {
  for (const field of form.querySelectorAll('[data-filter]')) field.toggleAttribute('disabled', number.value.trim() !== '');
}

function suggestItems() {
  byId('search-items').replaceChildren(...itemsMatching(item.value).slice(0, SUGGESTIONS).map(({ label }) => new Option(label, label)));
}

async function exportAll() {
  byId('search-error').textContent = '';
  byId('export').toggleAttribute('disabled', true);
  try {
    await download(`export?${new URLSearchParams(filtersOf(filledIn()))}`, 'reservations.csv');
  } catch (error) {
    byId('search-error').textContent = explain(error);
  }
  paintForm();
}

/** Shows the first page of results for the form. */
export function search() { show({ fields: filledIn(), earlier: [] }); }

export function beginSearch() {
  byId('search-state').append(new Option(t.any, ''), ...Object.entries(states).map(([state, label]) => new Option(label, state)));
  form.addEventListener('submit', event => { event.preventDefault(); search(); });
  number.addEventListener('input', paintForm);
  for (const type of ['focus', 'input']) item.addEventListener(type, suggestItems);
  byId('search-clear').addEventListener('click', () => {
    form.reset();
    paintForm();
    search();
  });
  byId('export').addEventListener('click', exportAll);
}
