// Names seats by their section, row and number. A seat's label never changes, so it may be a serial number or name a
// former section.
import { askIfChanged } from './api.js';
import { t } from './words.js';

/** @typedef {import('./goods.js').Bucket} Bucket */
/**
 * @typedef {{section: string, words: string, name?: string}} Place
 * `name` is set only if the seat's label does not say where the seat is.
 */

/** @type {Map<string, {places: Map<string, Place>, tag?: string}>} By item, and then by label. */
const halls = new Map();

/**
 * Normalizes the different spellings of a place. `1-12` stays distinct from `11-2`.
 * @type {(text: string) => string}
 */
export const wordsOf = text => (text.toLowerCase().replace(/[열번]/g, ' ').match(/\d+|\p{L}+/gu) ?? [])
  .filter(word => !['section', 'row', 'seat'].includes(word)).map(word => word.replace(/^0+(?=\d)/, '')).join(' ');

/**
 * @param {string} item
 * @param {import('./layout.js').Layout & {tag?: string}} layout
 */
export function learnLayout(item, { sections, tag }) {
  /** @type {Map<string, Place>} */
  const places = new Map();
  for (const { name: section, rows } of sections) {
    for (const row of rows) {
      for (const { seat, number } of row.seats) {
        const words = wordsOf(`${section} ${row.name} ${number}`);
        places.set(seat, { section, words, name: wordsOf(seat) === words ? undefined : t.place(section, row.name, number) });
      }
    }
  }
  halls.set(item, { places, tag });
}

/** @param {Bucket} bucket */
export function isLayoutKnown({ item }) { return halls.has(item); }

/**
 * Reads the layouts of these seats. If that fails, a seat is shown by its label.
 * @param {Bucket[]} buckets
 * @param {string} [token]
 */
export async function readLayouts(buckets, token) {
  await Promise.allSettled([...new Set(buckets.filter(({ seat }) => seat).map(({ item }) => item))].map(async item => {
    const layout = await askIfChanged(`/v1/items/${encodeURIComponent(item)}/layout`, halls.get(item)?.tag, token);
    if (layout) learnLayout(item, layout);
  }));
}

/** @param {Bucket} bucket */
export function placeOf({ item, seat = '' }) { return halls.get(item)?.places.get(seat); }

/** @type {(bucket: Bucket) => string} */
export const placeName = bucket => placeOf(bucket)?.name ?? bucket.seat ?? '';

/** @type {(names: string[]) => string} */
export const listed = names => names.join(names.some(name => /, Seat /.test(name)) ? '; ' : ', ');

/**
 * Returns the label of the seat that the user has typed to replace `former`. The section defaults to that of `former`.
 * @param {string} text
 * @param {Bucket} former
 * @returns {string} the text itself, unless it names exactly one place
 */
export function labelFor(text, former) {
  const places = [...halls.get(former.item)?.places ?? []];
  for (const words of [wordsOf(text), wordsOf(`${placeOf(former)?.section ?? ''} ${text}`)]) {
    const found = places.filter(([, place]) => place.words === words);
    if (found.length === 1) return found[0][0];
  }
  return text;
}

/**
 * The service's message for a refusal, with seats named by their places instead of their labels.
 * @param {{message: string, problem: {conflicts?: Bucket[], yours?: Bucket[], alternatives?: Bucket[]}}} refusal
 * @returns {string}
 */
export function sentenceOf({ message, problem: { conflicts = [], yours = [], alternatives = [] } }) {
  if (![...conflicts, ...alternatives].some(seat => placeOf(seat)?.name)) return message;
  const taken = conflicts.filter(({ item, seat }) => !yours.some(own => own.item === item && own.seat === seat));
  const parts = { taken, yours, nearby: alternatives.slice(0, 3) };
  return Object.entries(parts).filter(([, seats]) => seats.length)
    .map(([kind, seats]) => `${t.seatRefusal[kind]}: ${listed(seats.map(placeName))}.`).join(' ');
}
