// One kind of room, a week at a time: what is sold, held and available each night.
import { ask } from './api.js';
import { byId, make, setText } from './dom.js';
import { freeOf, later, today } from './goods.js';
import { catalogue, offer } from './operator-catalogue.js';
import { lookSoon } from './operator-common.js';
import { phrase, t } from './operator-words.js';
import { language } from './words.js';

/** @typedef {import('./goods.js').Level} Level */

const WEEK = 7;
const dates = new Intl.DateTimeFormat(language, { weekday: 'short', year: 'numeric', month: 'short', day: 'numeric', timeZone: 'UTC' });
export const room = /** @type {HTMLSelectElement} */ (byId('nights-room'));
const from = /** @type {HTMLInputElement} */ (byId('nights-from'));
/** Until the operator chooses a date, the week begins with the room's next night on sale. */
let isDateChosen = false;
/** The room, the first night and the version of the stock that the table shows. */
let painted = '';

/**
 * @param {Record<string, string>} range
 * @returns {Promise<Level[]>}
 */
async function readNights(range) {
  const { nights } = await ask('GET', `/v1/items/${encodeURIComponent(room.value)}/nights?${new URLSearchParams(range)}`);
  return nights.filter((/** @type {Level} */ level) => level.capacity > 0);
}

/**
 * @param {string} night
 * @param {Level | undefined} level
 */
function nightRow(night, level) {
  const cells = level
    ? [level.sold, level.held, freeOf(level)].map(count => make('td', { class: 'number' }, phrase.count(count)))
    : [make('td', { class: 'number muted', colspan: '3' }, t.notOnSale)];
  return make('tr', { class: level && !freeOf(level) ? 'full' : '' }, make('th', { scope: 'row' }, dates.format(new Date(night))), ...cells);
}

/**
 * Reads the nights only when the room's stock has changed, or the choice has.
 * @param {import('./operator-items.js').Stock | undefined} stock
 * @returns {Promise<void>}
 */
export async function paintNights(stock) {
  const wanted = () => JSON.stringify([room.value, from.value, stock?.version]);
  const asked = wanted();
  if (stock?.id !== room.value || !from.validity.valid || asked === painted) return;
  const week = Array.from({ length: WEEK }, (_, days) => later(from.value, days));
  const levels = await readNights({ from: week[0], to: week[WEEK - 1] });
  const coming = levels.length || isDateChosen ? [] : await readNights({ from: week[0] });
  if (asked !== wanted()) return;
  if (coming.length) {
    from.value = coming.map(({ night }) => night ?? '').sort()[0];
    return paintNights(stock);
  }
  painted = asked;
  setText(byId('nights-caption'), stock.label);
  byId('nights').replaceChildren(...week.map(night => nightRow(night, levels.find(level => level.night === night))));
}

export function offerRooms() {
  offer(room, catalogue.items.filter(({ kind }) => kind === 'night'));
  for (const id of ['nights-card', 'to-nights']) byId(id).hidden = room.length === 0;
  painted = '';
}

function onRoom() {
  if (!isDateChosen) from.value = today();
  lookSoon();
}

/** @param {string} item */
export function showNights(item) {
  room.value = item;
  byId('nights-title').focus();
  onRoom();
}

export function beginNights() {
  const move = (/** @type {number} */ days) => {
    if (days) from.value = later(from.validity.valid ? from.value : today(), days);
    isDateChosen = true;
    lookSoon();
  };
  from.value = today();
  room.addEventListener('change', onRoom);
  from.addEventListener('input', () => move(0));
  byId('nights-earlier').addEventListener('click', () => move(-WEEK));
  byId('nights-later').addEventListener('click', () => move(WEEK));
}
