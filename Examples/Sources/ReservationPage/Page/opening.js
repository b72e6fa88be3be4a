// Decides whether an item is on sale. It uses the service's clock, because the buyer's clock may be minutes off.
import { clock, language, t } from './words.js';

/** @typedef {import('./goods.js').Item} Item */

const DAY = 86_400_000;
const times = new Intl.DateTimeFormat(language, { dateStyle: 'medium', timeStyle: 'short' });
/**
 * How far the service's clock is ahead of ours, in milliseconds. An event's transit time makes it too small, so the
 * page opens a sale slightly late, and never early.
 */
let lead = 0;

/** @param {string | undefined} serverTime */
export function setClock(serverTime) { if (serverTime) lead = Date.parse(serverTime) - Date.now(); }

/** @param {string} time */
function until(time) { return Date.parse(time) - Date.now() - lead; }

/** @param {{opensAt?: string}} item */
export function isUpcoming({ opensAt }) { return Boolean(opensAt && until(opensAt) > 0); }

/** @param {{closesAt?: string}} item */
export function hasEnded({ closesAt }) { return Boolean(closesAt && until(closesAt) <= 0); }

/** @param {Item} item */
export function isOnSale(item) { return !isUpcoming(item) && !hasEnded(item); }

/**
 * A note for the buyer on when the sale opens or closes, or an empty string.
 * @param {Item} item
 */
export function saleNote({ opensAt, closesAt }) {
  if (opensAt && until(opensAt) > 0) {
    return until(opensAt) < DAY ? t.opensIn(clock(until(opensAt) / 1000)) : t.opensAt(times.format(new Date(opensAt)));
  }
  if (!closesAt) return '';
  return until(closesAt) > 0 ? t.closesAt(times.format(new Date(closesAt))) : t.saleEnded;
}
