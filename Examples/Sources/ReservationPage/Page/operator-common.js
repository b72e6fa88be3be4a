// The token and the authenticated requests that the parts of the operator's page share.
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
 * Saves a response as a file. A plain link would need the token in its URL.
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
  // Some browsers read the URL only after the user has chosen a folder.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/**
 * The service words some refusals for buyers, so the operator gets different messages for those.
 * @param {any} error of a request
 */
export const explain = error => error instanceof Refusal ? refusals[error.problem.code] ?? sentenceOf(error) : t.noAnswer;

/** Makes the page read the catalogue and the stock now, instead of at the next poll. */
export function lookSoon() { document.dispatchEvent(new Event('outdated')); }
