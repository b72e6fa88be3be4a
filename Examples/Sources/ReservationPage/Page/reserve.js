// Turns the buyer's actions (wishes) into requests. They are sent one at a time, because each change gives the cart a
// new id, which the next request needs.
import { pending, read, Refusal, waitingLines, write } from './api.js';
import { isQueued, name, shop } from './catalogue.js';
import { byId } from './dom.js';
import { explain, explainBest } from './explain.js';
import { total, units } from './goods.js';
import { holds, isIn, lookAgain, news, owned, settle } from './holds.js';
import { wait } from './line.js';
import { announce, notice, unsay } from './say.js';
import { newKey, send } from './send.js';
import { noticeWhile } from './status.js';
import { clock, t } from './words.js';

/** @typedef {import('./goods.js').Line} Line */
/** @typedef {import('./send.js').Request} Request */
/**
 * @typedef {object} Wish
 * @property {'add' | 'remove' | 'return'} kind
 * @property {Line[]} lines
 * @property {import('./goods.js').Best} [best] a request for the best seats, instead of lines to add
 * @property {boolean} [fitsWithOwn] whether the hall has a block for `best` if the earlier best seats count as free
 * @property {Line[]} [released] the earlier best seats, if they were given up to make room
 * @property {string} [order] the reservation from which units are returned
 * @property {Request} [request] the request that was sent and has no response yet
 */

/** These refusals mean that this page's copy of the cart is out of date. */
export const OUTDATED = ['already-changed', 'already-confirmed', 'already-cancelled', 'already-returned', 'hold-expired', 'not-found'];

/** @type {Set<Wish>} */
const wishes = new Set();
let last = Promise.resolve();
let turns = 0;

export function isBusy() { return turns > 0; }

/**
 * The lines of an item that were requested and have no response yet.
 * @param {string} item
 */
export function asked(item) { return [...wishes].flatMap(wish => wish.lines).filter(line => line.item === item); }

/**
 * Runs `work` after all earlier requests have been answered.
 * @param {() => Promise<void>} work
 */
export function inTurn(work) {
  turns += 1;
  news.dispatchEvent(new Event('change'));
  last = last.then(work).catch(reportError).then(() => {
    turns -= 1;
    news.dispatchEvent(new Event('change'));
  });
}

/** @param {Line[]} lines */
export function hold(lines) { begin({ kind: 'add', lines }); }

/**
 * The new seats replace those that the last search has found, as soon as they are held.
 * @param {import('./goods.js').Best} best
 */
export function holdBest(best, fitsWithOwn = false) { begin({ kind: 'add', lines: [], best, fitsWithOwn }); }

/**
 * The seats of the last search that are still in the cart.
 * @param {string} item
 */
export function foundBefore(item) {
  const seats = read('sessionStorage', `best ${item}`) ?? [];
  return owned(item, 'held').filter(line => seats.includes(line.seat));
}

/**
 * @param {Wish} wish
 * @param {import('./goods.js').Best} best
 * @param {import('./explain.js').Refused} refusal
 */
function refuseBest(wish, best, refusal) {
  const earlier = foundBefore(best.item);
  const { code } = refusal.problem;
  const areInTheWay = code === 'buyer-limit' || code === 'no-seats-together' && wish.fitsWithOwn;
  // Release the earlier seats and try again. If that is refused too, hold them again.
  if (areInTheWay && earlier.length && !wish.released) {
    remove(earlier);
    return begin({ kind: 'add', lines: [], best, released: earlier });
  }
  if (wish.released) hold(wish.released);
  explainBest(refusal, best, next => holdBest(next, wish.fitsWithOwn));
}

/**
 * Whether a request for the best seats of an item is not answered yet.
 * @param {string} item
 */
export function isSeeking(item) { return [...wishes].some(({ best }) => best?.item === item); }

/** @param {Line[]} lines */
export function remove(lines) {
  // They may be spread over several reservations.
  for (const reservation of holds()) {
    const rest = total(lines, reservation.lines);
    if (units(rest) < units(lines)) begin({ kind: 'remove', lines: total(lines, rest) });
    lines = rest;
  }
}

/**
 * @param {Line[]} lines
 * @param {string} order
 */
export function giveBack(lines, order) { begin({ kind: 'return', lines, order }); }

/** Resumes the requests and the places in waiting lines that this browser had before the page was loaded. */
export function resume() {
  // A stored wish may have only the lines of a new reservation, and no quantity for a seat.
  const counted = (/** @type {Line[]} */ lines) => lines.map(line => ({ ...line, quantity: line.quantity ?? 1 }));
  inTurn(lookAgain);
  for (const [id, wish] of Object.entries(pending.all())) {
    begin(wish.kind ? wish : { kind: 'add', lines: counted(wish.lines), request: { ...post('', wish.lines), key: id } }, id);
  }
  for (const [key, { lines }] of Object.entries(waitingLines.all())) lineUp(key, counted(lines));
}

/**
 * A wish is stored until it is answered, so that a reload neither loses nor duplicates it.
 * @param {Wish} wish
 */
function begin(wish, id = newKey()) {
  wishes.add(wish);
  pending.add(id, wish);
  inTurn(async () => {
    try {
      await fulfil(wish, id);
    } catch (/** @type {any} */ error) {
      if (!(error instanceof Refusal)) throw error;
      // Leave the retry to the buyer, who may have chosen something else by then.
      if (wish.best) refuseBest(wish, wish.best, error);
      else explain(error, wish.lines, lines => begin({ ...wish, lines, request: undefined }));
    } finally {
      wishes.delete(wish);
      pending.remove(id);
    }
  });
}

/**
 * @param {Wish} wish
 * @param {string} id
 * @returns {Promise<void>}
 */
async function fulfil(wish, id, attempt = 1) {
  const request = wish.request ?? plan(wish);
  if (!request) return;
  pending.add(id, { ...wish, request });
  try {
    const answer = await send(request, wish.best ? t.bestSeats(wish.best.count) : name(wish.lines), Boolean(wish.request));
    if (answer.state !== 'waiting') return await granted(wish, answer);
    lineUp(request.key, wish.lines);
    byId('line').scrollIntoView({ block: 'nearest' });
    announce(t.inLine(name(wish.lines)));
  } catch (/** @type {any} */ error) {
    // The request was carried out earlier, and its order has ended since. The buyer has not asked for another.
    if (error.problem?.reservation) return settle(error.problem.reservation);
    if (!OUTDATED.includes(error.problem?.code)) throw error;
    await lookAgain();
    // A return is not retried on the replacing reservation, because another tab may have returned the same unit.
    if (wish.kind === 'return' || attempt === 3) throw error;
    return fulfil({ ...wish, request: undefined }, id, attempt + 1);
  }
}

/**
 * @param {string} path
 * @param {Line[]} lines
 * @returns {Request}
 */
function post(path, lines) { return { method: 'POST', path: `/v1/reservations${path}`, key: newKey(), body: { lines } }; }

/**
 * The request for a wish, given the cart as it is now; `null` if nothing is left to do.
 * @param {Wish} wish
 * @returns {Request | null}
 */
function plan({ kind, lines, order, best }) {
  if (best) return { ...post('', []), body: { best } };
  if (kind === 'return') return post(`/${order}/partial-return`, lines);
  if (kind === 'remove') {
    const missing = (/** @type {{lines: Line[]}} */ cart) => units(total(lines, cart.lines));
    const [cart] = holds().sort((a, b) => missing(a) - missing(b));
    if (!cart || missing(cart) === units(lines)) return null;
    const rest = total(cart.lines, lines);
    return rest.length ? post(`/${cart.id}/change`, rest) : { method: 'DELETE', path: `/v1/reservations/${cart.id}`, key: newKey() };
  }
  // Another tab may have put the same seat into the cart.
  const more = total(lines, holds().flatMap(cart => cart.lines).filter(line => line.seat));
  if (!more.length) return null;
  // Items with a waiting line need a separate reservation, because a change cannot bypass the line.
  const cart = more.some(isQueued) ? undefined : holds().find(cart => !cart.lines.some(isQueued));
  const all = total([...cart?.lines ?? [], ...more]);
  if (all.length > shop.cartLines) throw new Refusal({ code: 'cart-full', detail: t.cartFull(shop.cartLines) });
  return post(cart ? `/${cart.id}/change` : '', all);
}

/**
 * @param {Wish} wish
 * @param {import('./goods.js').Reservation} answer
 */
async function granted({ kind, lines, best }, answer) {
  await settle(answer);
  if (best) {
    lines = answer.lines;
    const earlier = total(foundBefore(best.item), lines);
    write('sessionStorage', `best ${best.item}`, JSON.stringify(lines.map(line => line.seat)));
    if (answer.state === 'held') remove(earlier);
    unsay('best');
    news.dispatchEvent(new CustomEvent('seated', { detail: lines[0] }));
  }
  if (kind === 'remove') announce(t.released(name(lines)));
  else if (kind === 'return') {
    const text = t.gaveBack(name(lines), answer.state === 'confirmed');
    noticeWhile(() => isIn(answer.state, answer.id), text, { calm: true, id: 'return' });
  } else if (answer.state === 'held') announce(t.heldFor(name(lines), clock(answer.expiresInSeconds)));
}

/**
 * @param {string} key
 * @param {Line[]} lines
 */
function lineUp(key, lines) {
  const label = name(lines);
  wait({ key, lines }, label, {
    held: (/** @type {import('./goods.js').Reservation} */ answer) => granted({ kind: 'add', lines }, answer),
    refused: (/** @type {import('./explain.js').Refused} */ refusal) => explain(refusal, lines, hold),
    left: () => notice(t.leftLine(label), { calm: true, label: t.lineUpAgain, action: () => hold(lines) }),
    unreachable: () => notice(t.noAnswer(label), { calm: true }),
  });
}
