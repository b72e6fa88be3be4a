// What the shop offers, by which rules, and what buyers call it.
import { ask, askIfChanged } from './api.js';
import { entries, later } from './goods.js';
import { isLayoutKnown, listed, placeOf, readLayouts } from './places.js';
import { language, t } from './words.js';

/** @typedef {import('./goods.js').Line} Line */

/** @type {{demo: boolean, buyersConfirm: boolean, checkoutUrl?: string, cartLines: number, items: import('./goods.js').Item[], tag?: string}} */
export let shop = { demo: false, buyersConfirm: false, cartLines: 0, items: [] };
/** @type {Map<string, string>} By item. Only the demonstration speaks of them. */
export const strategies = new Map();
/** @type {Map<string, string>} Of closed items too: what was bought keeps its name. */
const titles = new Map();
const dates = new Intl.DateTimeFormat(language, { dateStyle: 'medium', timeZone: 'UTC' });

/** Asks the service, and tells whether anything has changed. */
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
 * Asks for the titles and layouts of items that the page has not shown. What stays unknown is shown by its id.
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
 * What one of `entries` is, and a detail.
 * @param {Line[]} entry
 * @returns {[string, string]}
 */
export function describe(entry) {
  const [{ item, seat, night, quantity }] = entry;
  if (seat) return [seatName(item, seat), titleOf(item)];
  return [`${titleOf(item)} × ${quantity}`, night ? t.stay(day(night), day(later(night, entry.length)), entry.length) : ''];
}

/**
 * What was asked for, as a person would say it.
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
