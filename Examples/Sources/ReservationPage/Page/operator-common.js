// What the parts of the operator's page share: the token, and requests with it.
import { ask, Refusal } from './api.js';
import { make } from './dom.js';
import { refusals, t } from './operator-words.js';
import { sentenceOf } from './places.js';
import { language } from './words.js';

export const session = { token: '' };

/**
 * @param {string} method
 * @param {string} path under /v1/admin
 * @param {{body?: object, key?: string}} [options]
 * @returns {Promise<any>}
 */
export function admin(method, path, options) {
  return ask(method, `/v1/admin/${path}`, { ...options, token: session.token });
}

/**
 * Saves an answer as a file. A link cannot do it: the token would have to be in its address.
 * @param {string} path under /v1/admin
 * @param {string} name
 */
export async function download(path, name) {
  const headers = { Authorization: `Bearer ${session.token}`, 'Accept-Language': language };
  const response = await fetch(`/v1/admin/${path}`, { headers });
  if (!response.ok) throw new Refusal(await response.json(), null);
  const link = make('a');
  link.href = URL.createObjectURL(await response.blob());
  link.download = name;
  link.click();
  // Some browsers read it only when the user has chosen a folder.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/**
 * The service words some refusals for buyers; the operator gets other sentences for those.
 * @param {any} error of a request
 */
export const explain = error => error instanceof Refusal ? refusals[error.problem.code] ?? sentenceOf(error) : t.noAnswer;

/** Has the page read the catalogue and the stock without waiting for its next turn. */
export function lookSoon() { document.dispatchEvent(new Event('outdated')); }
