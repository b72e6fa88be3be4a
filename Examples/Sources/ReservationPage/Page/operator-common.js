// What the parts of the operator's page share: the token, requests with it, and elements.
import { ask, Refusal } from './api.js';
import { t } from './operator-words.js';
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

/** @param {any} error of a request */
export const explain = error => error instanceof Refusal ? String(error.message) : t.noAnswer;

/** @param {string} id */
export const $ = id => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} className
 * @param {...(Node | string)} children strings stay text
 */
export function make(tag, className = '', ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children);
  return element;
}

/**
 * @param {string} label
 * @param {() => void} act
 */
export function button(label, act, className = '') {
  const element = make('button', className, label);
  element.type = 'button';
  element.addEventListener('click', act);
  return element;
}
