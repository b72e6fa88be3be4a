// All items of the shop, closed ones too, without their stock.
import { askIfChanged } from './api.js';
import { naturally } from './labels.js';
import { session } from './operator-common.js';

/** @typedef {{id: string, kind: 'seat' | 'night' | 'counted', label: string, closed: boolean, opensAt?: string, closesAt?: string}} Item */

/** @type {{demo: boolean, items: Item[], tag?: string}} */
export let catalogue = { demo: false, items: [] };
/** @type {Map<string, string>} */
let labels = new Map();

/** Reads the catalogue from the service, and returns whether anything has changed. */
export async function readCatalogue() {
  const answer = await askIfChanged('/v1/admin/items', catalogue.tag, session.token);
  if (!answer) return false;
  catalogue = answer;
  if (!catalogue.demo) catalogue.items.sort((a, b) => naturally(a.label, b.label));
  labels = new Map(catalogue.items.map(({ id, label }) => [id, label]));
  return true;
}

/** @param {string} id */
export const labelOf = id => labels.get(id) ?? id;

/** @param {string} text a part of a label or of an id */
export function itemsMatching(text) {
  const wanted = text.trim().toLowerCase();
  return catalogue.items.filter(({ id, label }) => label.toLowerCase().includes(wanted) || id.toLowerCase().includes(wanted));
}

/**
 * Returns the item that the text identifies, unless the text is ambiguous.
 * @param {string} text
 */
export function itemNamed(text) {
  const found = itemsMatching(text);
  return found.length === 1 ? found[0] : found.find(({ label }) => label === text) ?? found.find(({ id }) => id === text);
}

/**
 * Fills a list with items, keeping its selection. An unchanged list is left alone, because it may be open.
 * @param {HTMLSelectElement} select
 * @param {Item[]} items
 */
export function offer(select, items) {
  const { options, value } = select;
  const isSame = options.length === items.length
    && items.every(({ id, label }, index) => options[index].value === id && options[index].textContent === label);
  if (!isSame) select.replaceChildren(...items.map(({ id, label }) => new Option(label, id, false, id === value)));
}
