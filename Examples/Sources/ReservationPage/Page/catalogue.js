// What the shop offers, by which rules, and what buyers call it.
import { ask, askIfChanged } from './api.js';
import { entries, later } from './goods.js';
import { language, t } from './words.js';

/** @typedef {import('./goods.js').Line} Line */

/** @type {{demo: boolean, buyersConfirm: boolean, checkoutUrl?: string, cartLines: number, items: import('./goods.js').Item[], tag?: string}} */
export let shop = { demo: false, buyersConfirm: false, cartLines: 0, items: [] };
/** @type {Map<string, string>} By item. Only the demonstration speaks of them. */
export const strategies = new Map();
/** @type {Map<string, string>} Of closed items too: what was bought keeps its name. */
const titles = new Map();
/** @type {Map<string, Map<string, string>>} By item and label: the seats whose labels do not say where they are. */
const places = new Map();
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
  const halls = [...new Set(lines.filter(line => line.seat).map(line => line.item))].filter(item => !places.has(item));
  const path = (/** @type {string} */ item) => `/v1/items/${encodeURIComponent(item)}`;
  await Promise.allSettled([
    ...unknown.map(async item => titles.set(item, (await ask('GET', path(item))).label)),
    ...halls.map(async item => learnLayout(item, await ask('GET', `${path(item)}/layout`))),
  ]);
}

/** @type {(text: string) => string} Without what differs between the spellings of a seat's place. */
const wordsOf = text => (text.toLowerCase().match(/\d+|\p{L}+/gu) ?? [])
  .filter(word => !['section', 'row', 'seat'].includes(word)).map(word => word.replace(/^0+(?=\d)/, '')).join(' ');

/**
 * @param {string} item
 * @param {import('./layout.js').Layout} layout
 */
export function learnLayout(item, { sections }) {
  /** @type {Map<string, string>} */
  const names = new Map();
  for (const section of sections) {
    for (const row of section.rows) {
      for (const { seat, number } of row.seats) {
        if (wordsOf(seat) !== wordsOf(`${section.name} ${row.name} ${number}`)) names.set(seat, t.place(section.name, row.name, number));
      }
    }
  }
  places.set(item, names);
}

/**
 * A seat keeps its label for ever, which may be a serial number or the name of a former section.
 * @param {string} item
 * @param {string} label
 * @returns {string}
 */
export function seatName(item, label) { return places.get(item)?.get(label) ?? t.seat(label); }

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
  return names.length > 4 ? t.andMore(names.slice(0, 3).join(', '), names.length - 3) : names.join(', ');
}
