// Finds reservations, page by page, and exports them.
import { $, admin, download, explain } from './operator-common.js';
import { entry } from './operator-reservation.js';
import { phrase, states, t } from './operator-words.js';

/**
 * @typedef {{reservations: import('./operator-reservation.js').Reservation[], next?: string}} Page
 * @typedef {{filters: Record<string, string>, cursors: string[]}} Place `cursors` has the ends of the pages before
 */

const PAGE = 20;
const form = /** @type {HTMLFormElement} */ ($('search'));
const number = /** @type {HTMLInputElement} */ ($('search-number'));
/** Counts searches: the answer to an earlier one may come last. */
let latest = 0;

/** @returns {Record<string, string>} */
function filters() {
  return Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, `${value}`.trim()]).filter(([, value]) => value));
}

/**
 * @param {Place} place
 * @returns {Promise<Page>}
 */
async function fetchPage({ filters, cursors }) {
  const after = cursors.at(-1);
  if (!filters.number) return admin('GET', `reservations?${new URLSearchParams({ ...filters, limit: `${PAGE}`, ...(after && { after }) })}`);
  if (!/^[0-9a-f-]{36}$/i.test(filters.number)) return { reservations: [] };
  return admin('GET', `reservations/${filters.number}`).then(found => ({ reservations: [found] }), error => {
    if (error.problem?.status === 404) return { reservations: [] };
    throw error;
  });
}

/**
 * @param {Place} place
 * @param {Page} page
 */
function paint(place, { reservations, next }) {
  const { cursors } = place;
  $('found').replaceChildren(...reservations.map(reservation => entry(reservation, follow, news => moveTo(place, news))));
  $('newer').hidden = cursors.length === 0;
  $('newer').onclick = () => moveTo({ ...place, cursors: cursors.slice(0, -1) });
  $('older').hidden = !next;
  if (next) $('older').onclick = () => moveTo({ ...place, cursors: [...cursors, next] });
}

/**
 * @param {Place} place
 * @param {string | null} [news] said instead of the count
 */
async function show(place, news) {
  const turn = ++latest;
  $('search-error').textContent = '';
  try {
    const page = await fetchPage(place);
    if (turn !== latest) return;
    paint(place, page);
    const [before, count] = [place.cursors.length * PAGE, page.reservations.length];
    $('search-status').textContent = news ?? (count > 0 ? phrase.shown(before + 1, before + count) : t.nothingFound);
  } catch (error) {
    if (turn !== latest) return;
    // What is listed would pass for the answer.
    paint(place, { reservations: [] });
    $('search-status').textContent = news ?? '';
    $('search-error').textContent = explain(error);
  }
}

/**
 * For a button that goes away with the list: the focus moves to the list's top.
 * @param {Place} place
 * @param {string | null} [news]
 */
function moveTo(place, news) {
  $('search-status').focus();
  show(place, news);
}

/** A number names one reservation, and leaves nothing to filter. */
function paintForm() {
  for (const field of form.querySelectorAll('[data-filter]')) field.toggleAttribute('disabled', number.value.trim() !== '');
}

/** @param {string} id empty for all */
function follow(id) {
  form.reset();
  number.value = id;
  paintForm();
  moveTo({ filters: filters(), cursors: [] });
}

async function exportAll() {
  $('search-error').textContent = '';
  $('export').toggleAttribute('disabled', true);
  try {
    await download(`export?${new URLSearchParams(filters())}`, 'reservations.csv');
  } catch (error) {
    $('search-error').textContent = explain(error);
  }
  paintForm();
}

/** Shows the first page of what the form asks for. */
export function search() { show({ filters: filters(), cursors: [] }); }

export function beginSearch() {
  $('search-state').append(new Option(t.any, ''), ...Object.entries(states).map(([state, label]) => new Option(label, state)));
  form.addEventListener('submit', event => { event.preventDefault(); search(); });
  number.addEventListener('input', paintForm);
  $('search-clear').addEventListener('click', () => follow(''));
  $('export').addEventListener('click', exportAll);
}
