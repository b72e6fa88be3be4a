// The buyer's reservations, as the service has reported them to this tab or to another tab of the same browser.
import { ask } from './api.js';
import { learnTitles } from './catalogue.js';
import { keyOf, total } from './goods.js';

/** @typedef {import('./goods.js').Reservation} Reservation */
/**
 * @typedef {Reservation & {endsAt: number, length: number}} Known
 * Adds the expiry by this machine's clock, and the hold's length in seconds.
 */

/** A reservation only moves forward in this list, so a response that arrives out of order can be detected. */
const PROGRESS = ['held', 'expired', 'cancelled', 'confirmed', 'returned', 'replaced'];
const SHOWN = ['held', 'confirmed', 'returned'];
/** @type {Map<string, Known>} */
const known = new Map();
/** @type {Set<string>} */
const replaced = new Set();
const otherTabs = new BroadcastChannel('reservations');
otherTabs.addEventListener('message', (/** @type {MessageEvent} */ event) => merge(event.data));

/**
 * Dispatches `change` after every change. It also dispatches `expired` and `confirmed-late` with the reservation as the
 * detail, and `seated` with the first line of the party's seats.
 */
export const news = new EventTarget();

/** @param {string[]} states */
export function reservations(...states) {
  return [...known.values()].filter(({ id, state }) => states.includes(state) && !replaced.has(id));
}

/**
 * @param {string} state
 * @param {string} id
 */
export function isIn(state, id) { return known.get(id)?.state === state && !replaced.has(id); }

/** The holds in the cart, earliest expiry first. There is usually one, but a hold from a waiting line is separate. */
export function holds() { return reservations('held').sort((a, b) => a.expiresAt.localeCompare(b.expiresAt)); }

/**
 * @param {string} item
 * @param {string} state
 */
export function owned(item, state) {
  return total(reservations(state).flatMap(({ lines }) => lines).filter(line => line.item === item));
}

/** @param {Reservation[]} answers */
function merge(answers) {
  for (const answer of answers) {
    const old = known.get(answer.id);
    const isLate = !old && answer.state === 'confirmed' && known.get(answer.replaces ?? '')?.state === 'expired';
    if (answer.replaces) replaced.add(answer.replaces);
    if (answer.replacedBy) replaced.add(answer.id);
    const step = PROGRESS.indexOf(answer.state) - PROGRESS.indexOf(old?.state ?? '');
    if (old && (step < 0 || step === 0 && answer.expiresAt < old.expiresAt)) continue;
    const seconds = answer.expiresInSeconds ?? 0;
    const length = Math.max(seconds, (old ?? known.get(answer.replaces ?? ''))?.length ?? 0);
    known.set(answer.id, { ...answer, endsAt: Date.now() + seconds * 1000, length });
    if (step > 0 && isIn('expired', answer.id)) news.dispatchEvent(new CustomEvent('expired', { detail: answer }));
    if (isLate) news.dispatchEvent(new CustomEvent('confirmed-late', { detail: answer }));
  }
  news.dispatchEvent(new Event('change'));
}

/**
 * Records the response to a request. If the request was a retry, the reservation may have been replaced since.
 * @param {Reservation} reservation
 */
export async function settle(reservation) {
  merge([reservation]);
  otherTabs.postMessage([reservation]);
  if (reservation.replacedBy) await lookAgain();
}

/** @param {string} state */
async function list(state) {
  /** @type {Reservation[]} */
  const found = [];
  let after = '';
  do {
    const page = await ask('GET', `/v1/reservations?state=${state}${after && `&after=${after}`}`);
    found.push(...page.reservations);
    after = page.next;
  } while (after);
  return found;
}

async function readAll() {
  const expected = reservations(...SHOWN, 'expired').map(({ id }) => id);
  /** @type {{reservations: Reservation[], next?: string}} */
  const newest = await ask('GET', '/v1/reservations?limit=100');
  // One request is enough for most buyers. Every change of a cart leaves a row, so a longer history is read by state.
  const all = newest.next ? (await Promise.all(SHOWN.map(list))).flat() : newest.reservations;
  // Ignore holds that ended before this page knew of them.
  const found = all.filter(({ id, state, replaces }) => SHOWN.includes(state) || known.has(id) || known.has(replaces ?? ''));
  // The lists by state do not say how a hold has ended, and may miss a reservation that changed between two of the
  // requests.
  for (const id of expected) {
    if (replaced.has(id) || found.some(other => other.id === id && other.expiresInSeconds !== 0)) continue;
    try {
      const reservation = await ask('GET', `/v1/reservations/${id}`);
      found.push(reservation);
      if (reservation.replacedBy) expected.push(reservation.replacedBy);
    } catch (/** @type {any} */ error) {
      if (error.problem?.status !== 404) throw error;
      known.delete(id);
    }
  }
  await learnTitles(found.flatMap(({ lines }) => lines));
  merge(found);
}

let failures = 0;
let retry = 0;
let looks = 0;
let isLookDue = false;

/** Reads all reservations from the service. If that fails, it still returns normally, and schedules a retry. */
export async function lookAgain() {
  looks += 1;
  isLookDue = false;
  try {
    await readAll();
    failures = 0;
    clearTimeout(retry);
  } catch (/** @type {any} */ error) {
    clearTimeout(retry);
    retry = setTimeout(lookAgain, 1000 * Math.max(error.retryAfter ?? 0, Math.min(2 ** failures++, 30)));
  } finally {
    looks -= 1;
    if (isLookDue) lookSoon();
  }
}

/**
 * Refreshes on behalf of timers and events, without piling up requests while the service is slow or down. A refresh
 * that is in progress may have missed the latest change, so one more follows it.
 */
export function lookSoon() {
  isLookDue = true;
  if (!looks && !failures) lookAgain();
}

/**
 * Refreshes if fewer units are held or sold than this buyer has, which means that the operator or the backend has
 * acted.
 * @param {import('./goods.js').Stock} stock
 */
export function compareWith({ item, buckets }) {
  for (const [state, count] of /** @type {const} */ ([['held', 'held'], ['confirmed', 'sold']])) {
    const mine = new Map(owned(item, state).map(line => [keyOf(line), line.quantity]));
    if (mine.size && buckets.some(level => level[count] < (mine.get(keyOf({ item, ...level })) ?? 0))) lookSoon();
  }
  // A sale may be a late confirmation of our expired hold. Check only seats, because each sale of a counted item would
  // make many pages refresh.
  const lost = owned(item, 'expired');
  if (buckets.some(({ seat, sold }) => seat && sold && lost.some(line => line.seat === seat))) lookSoon();
}
