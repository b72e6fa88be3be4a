// Messages about the buyer's reservations. Others can change those too, so a message stays only while it is true.
import { name } from './catalogue.js';
import { total } from './goods.js';
import { isIn, news, reservations } from './holds.js';
import { notice, unsay } from './say.js';
import { t } from './words.js';

/** @typedef {import('./goods.js').Reservation} Reservation */

/** @type {Map<string, () => boolean>} By the id of the message. */
const conditions = new Map();

news.addEventListener('change', () => {
  for (const [id, isTrue] of conditions) {
    if (isTrue()) continue;
    conditions.delete(id);
    unsay(id);
  }
});

/**
 * @param {() => boolean} isTrue
 * @param {string} text
 * @param {{id: string, calm?: boolean, label?: string, action?: () => void}} options
 */
export function noticeWhile(isTrue, text, options) {
  conditions.set(options.id, isTrue);
  notice(text, options);
}

/**
 * Whether an expired hold has been neither confirmed late nor reserved again.
 * @param {Reservation} hold
 */
export function isLost({ id, lines, expiresAt }) {
  const since = reservations('held', 'confirmed').filter(({ createdAt }) => createdAt >= expiresAt);
  return isIn('expired', id) && total(lines, since.flatMap(other => other.lines)).length > 0;
}

/**
 * @param {Reservation} hold
 * @param {() => void} holdAgain
 */
export function sayExpired(hold, holdAgain) {
  const label = name(hold.lines);
  noticeWhile(() => isLost(hold), t.expired(label), { id: `expired ${hold.id}`, label: t.holdAgain(label), action: holdAgain });
}

/** @param {Reservation} sale the late confirmation of a hold that the buyer saw expire */
export function sayConfirmedLate({ id, lines }) {
  noticeWhile(() => isIn('confirmed', id), t.confirmed(name(lines)), { id: `confirmed ${id}`, calm: true });
}
