// Shows the service's reason for refusing a request, and offers the one action that helps.
import { name } from './catalogue.js';
import { byId } from './dom.js';
import { placeName, sentenceOf } from './places.js';
import { notice, unsay } from './say.js';
import { clock, t } from './words.js';

/** @typedef {import('./goods.js').Line} Line */
/**
 * @typedef {object} Problem
 * @property {string} code
 * @property {boolean} [retryable]
 * @property {number} [available]
 * @property {number} [nextReleaseInSeconds]
 * @property {import('./goods.js').Bucket[]} [conflicts]
 * @property {import('./goods.js').Bucket[]} [alternatives]
 */
/** @typedef {{message: string, problem: Problem}} Refused */
/** @typedef {(lines: Line[]) => void} Again */
/** @typedef {{label?: string, action?: () => void}} Offer */

/**
 * @param {Refused} refusal
 * @param {Line[]} lines the requested lines
 * @param {Again} again
 */
export function explain(refusal, lines, again) {
  // The id keeps repeated requests from filling a phone's screen with messages.
  notice(sentenceOf(refusal), { id: `refused ${JSON.stringify(lines)}`, ...offer(refusal.problem, lines, again) });
}

/**
 * @param {Refused} refusal
 * @param {import('./goods.js').Best} best the refused request
 * @param {(best: import('./goods.js').Best) => void} again
 */
export function explainBest({ message, problem }, best, again) {
  const apart = { label: t.takeApart, action: () => again({ ...best, allowApart: true }) };
  const isEnough = problem.code === 'no-seats-together' && (problem.available ?? 0) >= best.count;
  notice(message, { id: 'best', ...isEnough ? apart : offer(problem, [], () => again(best)) });
}

/** @type {(problem: Problem, lines: Line[], again: Again) => Offer} */
function offer(problem, lines, again) {
  switch (problem.code) {
    case 'seat-unavailable': return otherSeats(problem, lines, again);
    case 'out-of-stock': return otherStock(problem, lines, again);
    case 'turn-missed':
    case 'withdrawn':
      return { label: t.lineUpAgain, action: () => again(lines) };
    case 'queue-limit': return { label: t.toLine, action: () => byId('line').scrollIntoView({ block: 'nearest' }) };
    case 'cart-full':
    case 'hold-limit':
      return { label: t.toCart, action: () => byId('cart-title').focus() };
    case 'unauthenticated': return { label: t.reload, action: () => location.reload() };
    default: return problem.retryable ? { label: t.again, action: () => again(lines) } : {};
  }
}

/** @type {typeof offer} */
function otherSeats({ conflicts = [], alternatives = [] }, lines, again) {
  const rest = lines.filter(line => !conflicts.some(taken => taken.item === line.item && taken.seat === line.seat));
  if (rest.length) return { label: t.takeRest, action: () => again(rest) };
  const [other] = alternatives;
  return other ? { label: t.instead(placeName(other)), action: () => again([{ ...other, quantity: 1 }]) } : { label: t.chooseAnother };
}

/** @type {typeof offer} */
function otherStock({ available, retryable, nextReleaseInSeconds: seconds }, lines, again) {
  if (available && lines.every(line => line.item === lines[0].item && line.quantity > available)) {
    return { label: t.takeLeft(available), action: () => again(lines.map(line => ({ ...line, quantity: available }))) };
  }
  return retryable && seconds !== undefined ? { label: t.waitFor(clock(seconds)), action: () => waitFor(seconds, lines, again) } : {};
}

/** @type {Map<string, number>} The retry timer of each request that is waiting. */
const waits = new Map();

/**
 * Waits until another buyer's earliest hold expires, and then repeats the request, unless the message was closed.
 * @param {number} seconds
 * @param {Line[]} lines
 * @param {Again} again
 */
function waitFor(seconds, lines, again) {
  // An identical request replaces the earlier one. A different request gets its own message.
  const id = `wait ${JSON.stringify(lines)}`;
  const stop = () => clearTimeout(waits.get(id));
  stop();
  waits.set(id, setTimeout(() => { unsay(id); again(lines); }, (seconds + 1) * 1000));
  notice(t.waiting(name(lines), clock(seconds)), { id, calm: true, label: t.stop, action: stop, onClose: stop });
}
