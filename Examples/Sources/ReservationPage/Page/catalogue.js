// The shop's items and rules, and the names that buyers see for them.
import { ask, askIfChanged } from './api.js';
import { entries, later } from './goods.js';
import { isLayoutKnown, listed, placeOf, readLayouts } from './places.js';
import { language, t } from './words.js';

/** @typedef {import('./goods.js').Line} Line */

/** @type {{demo: boolean, buyersConfirm: boolean, checkoutUrl?: string, cartLines: number, items: import('./goods.js').Item[], tag?: string}} */
export let shop = { demo: false, buyersConfirm: false, cartLines: 0, items: [] };
/** @type {Map<string, string>} Each item's strategy. Only the demo shows them. */
export const strategies = new Map();
/** @type {Map<string, string>} Includes closed items, so that earlier purchases keep their titles. */
const titles = new Map();
const dates = new Intl.DateTimeFormat(language, { dateStyle: 'medium', timeZone: 'UTC' });

/** Reads the shop from the service, and returns whether anything has changed. */
export async function readShop() {
  const answer = await askIfChanged('/v1/shop', shop.tag);
  if (!answer) return false;
  strategies.clear();
  if (answer.demo) for (const item of (await ask('GET', '/v1/items')).items) strategies.set(item.id, item.strategy);
  for (const item of answer.items) titles.set(item.id, item.label);
  shop = answer;
  return true;
}

/**
 * Fetches the titles and layouts of items that the page has not shown. An item that stays unknown is shown by its id.
 * @param {Line[]} lines
 */
export async function learnTitles(lines) {
  const unknown = [...new Set(lines.map(line => line.item))].filter(item => !titles.has(item));
  await Promise.allSettled([
    ...unknown.map(async item => titles.set(item, (await ask('GET', `/v1/items/${encodeURIComponent(item)}`)).label)),
    readLayouts(lines.filter(line => !isLayoutKnown(line))),
  ]);
}

/** @type {(item: string, seat: string) => string} */
export const seatName = (item, seat) => placeOf({ item, seat })?.name ?? t.seat(seat);

/** @param {Line} line */
export function isQueued(line) { return shop.items.some(item => item.id === line.item && item.queued); }

/** @param {string} item */
export function titleOf(item) { return titles.get(item) ?? item; }

/** @param {string} date like 2027-05-01 */
export function day(date) { return dates.format(new Date(date)); }

/**
 * Returns the name and a detail line for one element of `entries`.
 * @param {Line[]} entry
 * @returns {[string, string]}
 */
export function describe(entry) {
  const [{ item, seat, night, quantity }] = entry;
  if (seat) return [seatName(item, seat), titleOf(item)];
  return [`${titleOf(item)} × ${quantity}`, night ? t.stay(day(night), day(later(night, entry.length)), entry.length) : ''];
}

/**
 * Describes the lines in natural language.
 * @param {Line[]} lines
 * @returns {string}
 */
export function name(lines) {
  const names = entries(lines).map(entry => {
    const [what, detail] = describe(entry);
    return entry[0].night ? `${what} (${detail})` : what;
  });
  return names.length > 4 ? t.andMore(listed(names.slice(0, 3)), names.length - 3) : listed(names);
}
