// The reservations of this browser: what they are, how long they last, and what can be done with them.
import { ask, mine, MOST_KEPT, Refusal } from './api.js';
import { paintRings, paintSeat } from './map.js';
import { hold } from './reserve.js';
import { announce, name, notice, unsay } from './say.js';
import { clock, t } from './words.js';

const list = document.getElementById('holds');
/** id -> what the service said last, with the moment at which its time is up. */
const holds = new Map();

/** Reservations of this browser that are held or booked. */
export function heldHere() { return [...holds.values()]; }

/** Shows the reservation that answers a request. When that was sent again later, it may be over already. */
export function settle(reservation) {
  if (reservation.state === 'held' || reservation.state === 'confirmed') {
    mine.add(reservation.id);
    // The confirmation that had no answer was carried out.
    if (reservation.state === 'confirmed') unsay(reservation.id);
    remember(reservation);
  } else if (reservation.state === 'expired') {
    expire(reservation);
  } else {
    forget(reservation.id);
  }
}

/** Asks for what became of all of them: another page of this browser may have changed something. */
export function lookAgain() { for (const id of new Set([...mine.all(), ...holds.keys()])) refresh(id); }

export async function refresh(id) {
  const known = holds.get(id);
  try {
    const reservation = await ask('GET', `/v1/reservations/${id}`);
    unanswered.delete(id);
    // It was confirmed, say, while this answer was on its way.
    if (holds.get(id) !== known) return refresh(id);
    // Otherwise another page of this browser has already shown its end.
    if (mine.all().includes(id)) settle(reservation);
    else if (!['held', 'confirmed'].includes(reservation.state)) forget(id);
  } catch (error) {
    if (error instanceof Refusal && error.problem.status === 404) {
      unanswered.delete(id);
      return forget(id);
    }
    // Anything else may pass. Live events may come all the while, so no connection that is back would make us ask.
    refreshLater(id, error.retryAfter ?? 0);
  }
}

/** id -> how often it was asked for in vain, and when it is asked for again. */
const unanswered = new Map();

function refreshLater(id, leastSeconds) {
  const { tries = 0, timer } = unanswered.get(id) ?? {};
  clearTimeout(timer);
  const seconds = Math.max(leastSeconds, Math.min(2 ** tries, 30));
  unanswered.set(id, { tries: tries + 1, timer: setTimeout(refresh, seconds * 1000, id) });
}

function remember(reservation) {
  reservation.endsAt = Date.now() + (reservation.expiresInSeconds ?? 0) * 1000;
  reservation.length = Math.max(holds.get(reservation.id)?.length ?? 0, reservation.expiresInSeconds ?? 0);
  holds.set(reservation.id, reservation);
  paint();
  for (const line of reservation.lines) if (line.seat) paintSeat(line.seat);
}

function forget(id) {
  const reservation = holds.get(id);
  holds.delete(id);
  mine.remove(id);
  unsay(id);
  paint();
  for (const line of reservation?.lines ?? []) if (line.seat) paintSeat(line.seat);
}

function expire(reservation) {
  forget(reservation.id);
  const label = name(reservation.lines);
  notice(t.expired(label), { label: t.holdAgain(label), action: () => hold(reservation.lines) });
}

// Actions on a reservation: 'confirm', 'extend' or 'cancel'.

async function change(id, how, button) {
  const reservation = holds.get(id);
  if (!reservation) return;
  const hadFocus = document.activeElement === button;
  button.disabled = true;
  try {
    const [method, path] = how === 'cancel' ? ['DELETE', ''] : ['POST', `/${how}`];
    // Safe to send twice: the request names the state to reach.
    const answer = await ask(method, `/v1/reservations/${id}${path}`, how === 'extend' ? { body: {} } : {});
    changed(reservation, how, answer);
  } catch (error) {
    const again = (label, way = how) => ({ label, action: () => change(id, way, button) });
    // Only the buyer sends it again, who may have chosen something else by then.
    if (!(error instanceof Refusal)) notice(t.noAnswer(name(reservation.lines)), { ...again(t.tryNow), id });
    else if (['hold-expired', 'not-found'].includes(error.problem.code)) expire(reservation);
    else if (error.problem.code === 'extension-limit') notice(error.message, again(t.confirm, 'confirm'));
    else if (error.problem.retryable) notice(error.message, again(t.again));
    else notice(error.message, { label: t.lookAgain, action: () => refresh(id) });
  } finally {
    button.disabled = false;
    // Keyboard users must not lose their place on the page.
    if (hadFocus && document.activeElement === document.body) {
      (button.isConnected ? button : document.getElementById('holds-title')).focus();
    }
  }
}

function changed(reservation, how, answer) {
  const label = name(reservation.lines);
  unsay(reservation.id);
  if (how === 'cancel') {
    forget(reservation.id);
    announce(t.released(label));
    document.getElementById('holds-title').focus();
  } else {
    remember(answer);
    mine.tell(answer);
    announce(how === 'confirm' ? t.confirmed(label) : t.extended(label, clock(answer.expiresInSeconds)));
  }
}

// Painting.

function paint() {
  const order = (a, b) => a.state === b.state ? a.createdAt.localeCompare(b.createdAt) : a.state === 'held' ? -1 : 1;
  const focused = document.activeElement;
  for (const element of [...list.children]) if (!holds.has(element.dataset.id)) element.remove();
  for (const [place, reservation] of heldHere().sort(order).entries()) {
    let element = find(reservation.id);
    if (element?.dataset.state !== reservation.state) {
      const fresh = holdElement(reservation);
      element?.replaceWith(fresh);
      element = fresh;
    }
    // Leave elements that are in place: one that is moved loses the focus.
    if (list.children[place] !== element) list.insertBefore(element, list.children[place] ?? null);
  }
  if (list.contains(focused)) focused.focus({ preventScroll: true });
  document.getElementById('holds-empty').hidden = holds.size > 0;
  const more = document.getElementById('holds-more');
  more.hidden = mine.all().length < MOST_KEPT;
  more.textContent = t.holdsMore(MOST_KEPT);
  tick();
}

function find(id) { return list.querySelector(`[data-id="${CSS.escape(id)}"]`); }

function holdElement(reservation) {
  const isHeld = reservation.state === 'held';
  const element = document.createElement('li');
  element.className = isHeld ? 'hold' : 'hold booked';
  element.dataset.id = reservation.id;
  element.dataset.state = reservation.state;
  const head = document.createElement('div');
  head.className = 'hold-head';
  const title = document.createElement('strong');
  title.textContent = name(reservation.lines);
  const time = document.createElement('span');
  time.className = isHeld ? 'clock' : 'muted';
  time.textContent = isHeld ? '' : `✓ ${t.booked}`;
  head.append(title, time);
  element.append(head);
  if (isHeld) element.append(timeElement(), choices(reservation));
  return element;
}

function timeElement() {
  const progress = document.createElement('progress');
  progress.setAttribute('aria-label', t.left);
  return progress;
}

function choices(reservation) {
  const row = document.createElement('div');
  row.className = 'row';
  for (const [label, how] of [[t.confirm, 'confirm'], [t.extend, 'extend'], [t.release, 'cancel']]) {
    const button = document.createElement('button');
    button.type = 'button';
    button.textContent = label;
    button.setAttribute('aria-label', `${label}: ${name(reservation.lines)}`);
    if (how === 'confirm') button.className = 'primary';
    button.addEventListener('click', () => change(reservation.id, how, button));
    row.append(button);
  }
  return row;
}

// Time passing.

/** Updates the time that is left, twice a second. */
export function tick() {
  for (const reservation of heldHere()) {
    if (reservation.state !== 'held') continue;
    const left = (reservation.endsAt - Date.now()) / 1000;
    // Ask a moment later, when the service has ended it.
    if (left < -0.7) { refreshExpired(reservation.id); continue; }
    countDown(reservation, left);
    paintRings(reservation);
  }
}

/** Terms of holds whose end was announced before. */
const warned = new Set();

function countDown(reservation, left) {
  const element = find(reservation.id);
  if (!element) return;
  element.querySelector('.clock').textContent = clock(left);
  const progress = element.querySelector('progress');
  progress.max = reservation.length || 1;
  progress.value = Math.max(0, left);
  const isLong = reservation.length > 60;
  element.classList.toggle('soon', left <= 60 && isLong || left <= reservation.length / 4);
  const term = reservation.id + reservation.expiresAt;
  if (left <= 60 && left > 55 && isLong && !warned.has(term)) {
    warned.add(term);
    announce(t.soon(name(reservation.lines)));
  }
}

const asking = new Set();
async function refreshExpired(id) {
  // Without an answer it is asked again later, in any case.
  if (asking.has(id) || unanswered.has(id)) return;
  asking.add(id);
  await refresh(id);
  setTimeout(() => asking.delete(id), 1000);
}
