// Diagnostics for developers: the audit, the service's counters, and the demo's load test.
import { arrange, byId, make, setText } from './dom.js';
import { catalogue, offer } from './operator-catalogue.js';
import { admin, explain } from './operator-common.js';
import { phrase, results, t } from './operator-words.js';
import { language } from './words.js';

/** @typedef {import('./operator-items.js').Stock} Stock */
/** @typedef {{clean: boolean, more: boolean, findings: unknown[], buckets: number, reservations: number, checkedAt: string}} Audit */
/**
 * @typedef {object} Overview
 * @property {string} store
 * @property {number} staleFencesRefused
 * @property {number} retries
 * @property {number} listeners
 * @property {Audit} [invariants]
 * @property {{waiting: number, oldestSeconds: number}[]} lines
 * @property {Record<string, any>} rush
 */

/** The results of a load test that must be zero. */
const FAULTS = ['oversell', 'lost', 'duplicates', 'findings'];
const drop = /** @type {HTMLSelectElement} */ (byId('rush-item'));

/** @param {Audit | undefined} audit */
function paintAudit(audit) {
  if (!audit) return;
  const { clean, more, findings, buckets, reservations, checkedAt } = audit;
  byId('invariant').classList.toggle('good', clean);
  byId('invariant').classList.toggle('broken', !clean);
  setText(byId('invariant-text'), clean ? t.allHold : phrase.broken(`${findings.length}${more ? '+' : ''}`));
  setText(byId('invariant-note'), phrase.checked(buckets, reservations, new Date(checkedAt).toLocaleTimeString(language)));
}

/** @param {Overview['rush']} rush */
function paintRush(rush) {
  const { state } = rush;
  byId('rush-start').toggleAttribute('disabled', state === 'running');
  const line = state === 'running' ? phrase.rushRunning(rush) : state === 'failed' ? phrase.rushFailed(rush.reason) : t.rushDone;
  setText(byId('rush-line'), ['running', 'failed', 'done'].includes(state) ? line : '');
  const figures = Object.entries(results).filter(([key]) => state === 'done' && rush[key] !== undefined);
  byId('rush-result').replaceChildren(...figures.map(([key, label]) => make(
    'div', { class: !FAULTS.includes(key) ? '' : rush[key] === 0 ? 'zero' : 'wrong' },
    make('dt', {}, label), make('dd', {}, `${rush[key]}${key === 'findings' && rush.moreFindings ? '+' : ''}`))));
}

/** @param {Stock} stock */
function countersRow({ label, strategy, refused, retries, staleFences }) {
  const cells = [refused, retries, staleFences].map(count => make('td', { class: 'number' }, phrase.count(count)));
  return make('tr', {}, make('th', { scope: 'row' }, label), make('td', {}, strategy), ...cells);
}

/**
 * @param {Overview} overview
 * @param {Stock[]} stocks of the items that the page lists
 */
export function paintDiagnostics({ store, staleFencesRefused, retries, listeners, invariants, lines, rush }, stocks) {
  const waiting = lines.reduce((sum, line) => sum + line.waiting, 0);
  for (const [id, count] of Object.entries({ stale: staleFencesRefused, retries, listeners, waiting })) setText(byId(id), phrase.count(count));
  setText(byId('waiting-note'), phrase.lag(Math.max(0, ...lines.map(line => line.oldestSeconds))));
  setText(byId('store'), phrase.store(store));
  arrange(byId('counters'), stocks, stock => JSON.stringify(stock), countersRow);
  paintAudit(invariants);
  paintRush(rush);
}

/** The load test is offered only in the demo, because units that virtual buyers confirm stay sold. */
export function offerDrops() {
  offer(drop, catalogue.items.filter(({ id, closed }) => catalogue.demo && !closed && id.startsWith('drop-')));
  byId('rush-card').hidden = drop.length === 0;
}

async function audit() {
  byId('audit').toggleAttribute('disabled', true);
  setText(byId('audit-note'), t.auditNote);
  try {
    paintAudit(await admin('GET', 'invariants'));
  } catch (error) {
    setText(byId('audit-note'), explain(error));
  }
  byId('audit').toggleAttribute('disabled', false);
}

/** @param {Event} event */
async function startRush(event) {
  event.preventDefault();
  setText(byId('rush-error'), '');
  const number = (/** @type {string} */ name) => /** @type {HTMLInputElement} */ (byId(`rush-${name}`)).valueAsNumber;
  try {
    const body = { item: drop.value, units: number('units'), buyers: number('buyers'), seconds: number('seconds') };
    paintRush(await admin('POST', 'rush', { body }));
  } catch (error) {
    setText(byId('rush-error'), explain(error));
  }
}

export function beginDiagnostics() {
  byId('audit').addEventListener('click', audit);
  byId('rush').addEventListener('submit', startRush);
}
