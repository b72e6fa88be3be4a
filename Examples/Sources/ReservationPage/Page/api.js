// Talks with the service. Requests that reserve are kept until they are answered, so that a reload sends the same one again.
import { language } from './words.js';

/** A refusal, with the service's own sentence. */
export class Refusal extends Error {
  constructor(problem, retryAfter) {
    super(problem.detail ?? 'error');
    this.problem = problem;
    this.retryAfter = retryAfter;
  }
}

function request(method, path, { body, key, token, tag }) {
  const headers = { 'Accept-Language': language };
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  if (key) headers['Idempotency-Key'] = key;
  if (token) headers.Authorization = `Bearer ${token}`;
  if (tag) headers['If-None-Match'] = tag;
  return fetch(path, {
    method, headers, body: body === undefined ? undefined : JSON.stringify(body), credentials: 'same-origin',
    signal: AbortSignal.timeout(25_000),
  });
}

async function answerOf(response) {
  const answer = response.headers.get('Content-Type')?.includes('json') ? await response.json() : null;
  // The service answers in JSON, and its refusals have a code. Anything else is a proxy's own page, whatever its status:
  // whether the service has carried out the request it does not know. That is no refusal, but no answer.
  if (!answer || (!response.ok && !answer.code)) throw new Error(`no answer, but status ${response.status}`);
  if (!response.ok) throw new Refusal({ status: response.status, ...answer }, Number(response.headers.get('Retry-After')) || null);
  return answer;
}

export async function ask(method, path, options = {}) { return answerOf(await request(method, path, options)); }

/** A document with its entity tag as `tag`; `null` if it still has the tag that is given. */
export async function askIfChanged(path, tag, token) {
  const response = await request('GET', path, { tag, token });
  return response.status === 304 ? null : { ...await answerOf(response), tag: response.headers.get('ETag') };
}

// A browser may refuse to store anything, and even to name its storage. Then all works until the page is reloaded.

export function read(storage, name) {
  try { return JSON.parse(window[storage].getItem(name)) ?? null; } catch { return null; }
}

export function write(storage, name, value) {
  try { window[storage].setItem(name, value); } catch { /* Forgotten. */ }
}

/** Wishes that have no answer yet, in their order: id -> what was asked. */
export const pending = {
  all: () => read('sessionStorage', 'pending') ?? {},
  add(key, request) { write('sessionStorage', 'pending', JSON.stringify({ ...this.all(), [key]: request })); },
  remove(key) {
    const { [key]: _, ...others } = this.all();
    write('sessionStorage', 'pending', JSON.stringify(others));
  },
};

/** Requests that wait in a line. Kept beyond the page: it may be closed meanwhile. */
export const waitingLines = {
  all: () => read('localStorage', 'waiting') ?? {},
  add(key, request) { write('localStorage', 'waiting', JSON.stringify({ ...this.all(), [key]: request })); },
  remove(key) {
    const { [key]: _, ...others } = this.all();
    write('localStorage', 'waiting', JSON.stringify(others));
  },
};

/** Milliseconds. The service sends a heartbeat every 15 seconds. */
const LONGEST_SILENCE = 40_000;

/**
 * Listens to items for as long as the page is seen; one that is hidden needs no connection. They share one: a browser
 * has six to a host, for all its pages, and needs some to act.
 * EventSource comes back by itself with the last version it saw. What it gives up, this begins anew. So it does with a connection
 * that is silent: one may die without an end, as while the machine sleeps.
 * Returns the function that ends the listening.
 */
export function listen(items, onState, onConnection) {
  let source = null;
  let timer = null;
  let alarm = null;
  const heard = () => {
    clearTimeout(alarm);
    alarm = setTimeout(() => { onConnection(false); close(); open(); }, LONGEST_SILENCE);
  };
  const open = () => {
    if (source || document.hidden) return;
    source = new EventSource(`/v1/stock/events?${items.map(item => `item=${encodeURIComponent(item)}`).join('&')}`);
    heard();
    source.onopen = () => { heard(); onConnection(true); };
    source.onerror = () => {
      onConnection(false);
      if (source?.readyState === EventSource.CLOSED) { close(); timer = setTimeout(open, 2000); }
    };
    source.addEventListener('heartbeat', heard);
    for (const name of ['state', 'delta']) {
      source.addEventListener(name, event => { heard(); onState(JSON.parse(event.data), name === 'state'); });
    }
  };
  const close = () => { clearTimeout(timer); clearTimeout(alarm); source?.close(); source = null; };
  const onVisibility = () => (document.hidden ? close() : open());
  document.addEventListener('visibilitychange', onVisibility);
  open();
  return () => { document.removeEventListener('visibilitychange', onVisibility); close(); };
}
