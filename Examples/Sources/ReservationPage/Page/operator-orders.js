// Reads orders. A change, a partial return, an exchange or a late confirmation replaces a reservation with another. An
// order is such a chain, and has the state of its last reservation.
import { admin } from './operator-common.js';

/** @typedef {import('./goods.js').Reservation & {holder: string, hardDeadline: string, resolvedAt?: string}} Reservation */
/** @typedef {Reservation[]} Order Oldest first. It goes back to the sale, but may omit earlier carts. */

export const PAGE = 10;
/**
 * The size and the maximum number of requests for one page of orders. The service's pages include replaced
 * reservations.
 */
const BATCH = { size: 100, count: 5 };

/** @type {Map<string, Reservation>} The replaced reservations read since the last search. They never change. */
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
  // Follow only exchanges and remainders of partial returns, which were never held. Earlier carts need not be read.
  while (order[0].replaces && order[0].hardDeadline <= order[0].createdAt) order.unshift(await read(order[0].replaces));
  return order;
}

/**
 * @param {Order} order
 * @returns {Promise<Order>} from its first reservation on
 */
export async function wholeOrder(order) {
  const whole = [...order];
  // Fetch the buyer's latest reservations in one request, instead of one request for each change.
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
