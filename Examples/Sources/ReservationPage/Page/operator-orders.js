// Reads orders. A change, a partial return, an exchange or a late confirmation replaces a reservation by another: an order is
// such a chain, and stands as its last reservation does.
import { admin } from './operator-common.js';

/** @typedef {import('./goods.js').Reservation & {holder: string, hardDeadline: string, resolvedAt?: string}} Reservation */
/** @typedef {Reservation[]} Order Oldest first. It goes back at least to what was sold, and perhaps no further. */

export const PAGE = 10;
/** Replaced reservations fill the service's pages too. So many are read at once, and so often for one page of orders. */
const BATCH = { size: 100, count: 5 };

/** @type {Map<string, Reservation>} Replaced reservations, which never change again, since the last search. */
const replaced = new Map();

/** @param {Reservation} reservation */
function remember(reservation) { if (reservation.replacedBy) replaced.set(reservation.id, reservation); }

/**
 * @param {string} id
 * @returns {Promise<Reservation>}
 */
async function read(id) {
  const reservation = replaced.get(id) ?? await admin('GET', `reservations/${id}`);
  remember(reservation);
  return reservation;
}

/**
 * @param {Record<string, string>} query
 * @returns {Promise<{reservations: Reservation[], next?: string}>}
 */
async function list(query) {
  const page = await admin('GET', `reservations?${new URLSearchParams({ ...query, limit: `${BATCH.size}` })}`);
  page.reservations.forEach(remember);
  return page;
}

/**
 * @param {Reservation} last
 * @returns {Promise<Order>}
 */
async function orderOf(last) {
  const order = [last];
  // An exchange or the rest of a partial return was never held. What only replaces a cart needs no request.
  while (order[0].replaces && order[0].hardDeadline <= order[0].createdAt) order.unshift(await read(order[0].replaces));
  return order;
}

/**
 * @param {Order} order
 * @returns {Promise<Order>} from its first reservation on
 */
export async function wholeOrder(order) {
  const whole = [...order];
  // One request for the buyer's latest, rather than one for each change.
  if (whole[0].replaces && !replaced.has(whole[0].replaces)) await list({ holder: whole[0].holder });
  while (whole[0].replaces) whole.unshift(await read(whole[0].replaces));
  return whole;
}

/**
 * @param {string} id of any of its reservations: the buyer may quote an earlier one
 * @returns {Promise<Order[]>} one or none
 */
async function findByNumber(id) {
  if (!/^[0-9a-f-]{36}$/i.test(id)) return [];
  try {
    let last = await read(id);
    if (last.replacedBy) await list({ holder: last.holder });
    while (last.replacedBy) last = await read(last.replacedBy);
    return [await orderOf(last)];
  } catch (/** @type {any} */ error) {
    if (error.problem?.status === 404) return [];
    throw error;
  }
}

/**
 * A page of the orders whose last reservation matches, newest first. It may be short although more follow.
 * @param {Record<string, string>} filters
 * @param {string} [after] the `next` of the page before
 * @returns {Promise<{orders: Order[], next?: string}>}
 */
export async function findOrders(filters, after) {
  replaced.clear();
  if (filters.number) return { orders: await findByNumber(filters.number) };
  /** @type {Reservation[]} */
  const found = [];
  for (let batch = 0; batch < BATCH.count && found.length <= PAGE; batch += 1) {
    const { reservations, next } = await list({ ...filters, ...(after && { after }) });
    found.push(...reservations.filter(({ replacedBy }) => !replacedBy));
    after = next;
    if (!after) break;
  }
  return { orders: await Promise.all(found.slice(0, PAGE).map(orderOf)), next: found.length > PAGE ? found[PAGE - 1].id : after };
}
