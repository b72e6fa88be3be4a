// The buyer's reservations, as the service has told them to this page or to another of the same browser.
import { ask } from './api.js';
import { learnTitles } from './catalogue.js';
import { keyOf, total } from './goods.js';

/** @typedef {import('./goods.js').Reservation} Reservation */
/** @typedef {Reservation & {endsAt: number, length: number}} Known With its end by this machine's clock, and its seconds. */

/** A reservation only moves forward in this list, which exposes an answer that was overtaken on its way. */
const PROGRESS = ['held', 'expired', 'cancelled', 'confirmed', 'returned'];
const SHOWN = ['held', 'confirmed', 'returned'];
/** @type {Map<string, Known>} */
const known = new Map();
/** @type {Set<string>} */
const replaced = new Set();
const otherTabs = new BroadcastChannel('reservations');
otherTabs.addEventListener('message', (/** @type {MessageEvent} */ event) => merge(event.data));

/**
 * Tells of every `change`; with the reservation as the detail, of one that has `expired` or was `confirmed-late`; and with its
 * first line, of a party that was `seated`.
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

/** What is in the cart, the earliest end first. Mostly one reservation: what comes from a waiting line is another. */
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
 * Takes the answer to a request. If that was a repetition, the reservation may have been changed since.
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
  // A hold that ended before the page knew it is no news.
  const found = all.filter(({ id, state, replaces }) => SHOWN.includes(state) || known.has(id) || known.has(replaces ?? ''));
  // The lists by state do not say how a hold has ended, and may miss a reservation that was changed between them.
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

/** Asks the service for all of them. Without an answer it ends all the same, and asks again later. */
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
 * For timers and events, which must not pile up requests before a service that is slow or away.
 * A look that is under way may have missed the cause of this one, so one more follows it.
 */
export function lookSoon() {
  isLookDue = true;
  if (!looks && !failures) lookAgain();
}

/**
 * If less is held or sold than this buyer has, then the operator or the backend has acted.
 * @param {import('./goods.js').Stock} stock
 */
export function compareWith({ item, buckets }) {
  for (const [state, count] of /** @type {const} */ ([['held', 'held'], ['confirmed', 'sold']])) {
    const mine = new Map(owned(item, state).map(line => [keyOf(line), line.quantity]));
    if (mine.size && buckets.some(level => level[count] < (mine.get(keyOf({ item, ...level })) ?? 0))) lookSoon();
  }
  // It may be a late confirmation. Only seats: each sale of a counted item would make a crowd of pages ask.
  const lost = owned(item, 'expired');
  if (buckets.some(({ seat, sold }) => seat && sold && lost.some(line => line.seat === seat))) lookSoon();
}
