// Describes the lines of an order for the operator.
import { day } from './catalogue.js';
import { entries, later } from './goods.js';
import { labelOf } from './operator-catalogue.js';
import { listed, placeName } from './places.js';
import { t } from './words.js';

/**
 * Seats are listed under their hall's name, and nights in a row are one stay.
 * @param {import('./goods.js').Line[]} lines
 */
export function name(lines) {
  return listed(entries(lines).map((entry, place, all) => {
    const [{ item, seat, night, quantity }] = entry;
    if (seat) return all[place - 1]?.[0].item === item ? placeName(entry[0]) : `${labelOf(item)} · ${placeName(entry[0])}`;
    return `${labelOf(item)} × ${quantity}` + (night ? ` (${t.stay(day(night), day(later(night, entry.length)), entry.length)})` : '');
  }));
}
