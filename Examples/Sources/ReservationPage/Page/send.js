// Sends a request, and repeats it with the same key until its outcome is known.
import { ask, Refusal } from './api.js';
import { notice, unsay } from './say.js';
import { t } from './words.js';

/** @typedef {{method: string, path: string, key: string, body?: object}} Request */

/** After these errors, it is unknown whether the request was carried out. */
const UNKNOWN = ['outcome-unknown', 'timed-out', 'idempotency-in-progress'];

export function newKey() {
  // Without TLS a browser has no `randomUUID`.
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), number => number.toString(16)).join('-');
}

/**
 * Throws only if the request is known to have had no effect.
 * @param {Request} request
 * @param {string} label describes the request to the buyer
 * @param {boolean} isInDoubt whether the service may have carried out an earlier try
 * @returns {Promise<import('./goods.js').Reservation>}
 */
export async function send({ method, path, key, body }, label, isInDoubt) {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const answer = await ask(method, path, { body, key });
      unsay(key);
      return answer;
    } catch (/** @type {any} */ error) {
      if (error instanceof Refusal && error.problem.status !== 500) {
        const { status, code } = error.problem;
        const isTransient = [429, 503].includes(status) || code === 'idempotency-in-progress';
        if (UNKNOWN.includes(code)) isInDoubt = true;
        if (isTransient && attempt <= 3) {
          await new Promise(done => setTimeout(done, Math.min(error.retryAfter ?? 1, 5) * 1000));
          continue;
        }
        // A transient refusal does not tell whether an earlier try was carried out.
        if (!isTransient || !isInDoubt) {
          unsay(key);
          throw error;
        }
      }
    }
    isInDoubt = true;
    await new Promise(done => {
      setTimeout(done, Math.min(2 ** attempt, 15) * 1000);
      notice(t.offline(label), { id: key, label: t.tryNow, action: done });
    });
  }
}
