// The operator's page: signs in, starts its parts, and once a second reads the stock of what they show.
import { read, Refusal, write } from './api.js';
import { byId } from './dom.js';
import { catalogue, readCatalogue } from './operator-catalogue.js';
import { admin, session } from './operator-common.js';
import { beginDiagnostics, offerDrops, paintDiagnostics } from './operator-diagnostics.js';
import { beginItems, paintStock, showItems, shownItems } from './operator-items.js';
import { beginNights, offerRooms, paintNights, room } from './operator-nights.js';
import { beginSearch, search } from './operator-search.js';
import { t, translate } from './operator-words.js';

/** Milliseconds between looks, and after the operator's last key or click. */
const PAUSE = { idle: 1000, input: 150 };
let timer = null;
let isLooking = false;
let isOutdated = false;

function show(isIn) {
  byId('login').hidden = isIn;
  byId('board').hidden = !isIn;
}

async function refresh() {
  if (await readCatalogue()) {
    showItems();
    offerRooms();
    offerDrops();
  }
  if (byId('board').hidden) {
    write('sessionStorage', 'operator', JSON.stringify(session.token));
    byId('diagnostics').open = catalogue.demo;
    show(true);
    byId('search-number').focus({ preventScroll: true });
    search();
  }
  const ids = shownItems.map(({ id }) => id);
  // Without a room this adds an empty id: with no id at all, the service would read every item.
  const overview = await admin('GET', `overview?${new URLSearchParams([...new Set([...ids, room.value])].map(id => ['item', id]))}`);
  const stocks = new Map(overview.items.map(stock => [stock.id, stock]));
  paintStock(stocks);
  paintDiagnostics(overview, ids.flatMap(id => stocks.get(id) ?? []));
  await paintNights(stocks.get(room.value));
}

async function look() {
  const { token } = session;
  let isRefused = false;
  isLooking = true;
  isOutdated = false;
  try {
    await refresh();
    byId('live').classList.add('on');
    byId('live-text').textContent = t.live;
  } catch (error) {
    isRefused = error instanceof Refusal && [401, 403, 404].includes(error.problem.status);
    byId('live').classList.remove('on');
    byId('live-text').textContent = isRefused ? '' : t.lost;
    if (isRefused) {
      show(false);
      byId('login-error').textContent = error.problem.status === 404 ? t.noAdmin : token ? t.wrongToken : '';
      byId('token').focus();
    }
  }
  isLooking = false;
  if (isOutdated) lookAfter(PAUSE.input);
  else if (!isRefused && !document.hidden) lookAfter(PAUSE.idle);
}

/** One look at a time, so that no answer overtakes another. */
function lookAfter(pause) {
  clearTimeout(timer);
  isOutdated = true;
  if (!isLooking) timer = setTimeout(look, pause);
}

translate();
beginSearch();
beginItems();
beginNights();
beginDiagnostics();
session.token = read('sessionStorage', 'operator') ?? '';
document.title = `${t.operatorTitle} · ${t.eyebrow}`;
if (location.hash.length > 1) {
  session.token = decodeURIComponent(location.hash.slice(1));
  // Nobody is to read it over a shoulder. The browser's history keeps it all the same: only a demonstration's token comes this way.
  history.replaceState(null, '', location.pathname);
}
byId('login').addEventListener('submit', event => {
  event.preventDefault();
  session.token = byId('token').value.trim();
  lookAfter(0);
});
// Not links: the address's fragment is for the token.
for (const shortcut of document.querySelectorAll('[data-to]')) shortcut.addEventListener('click', () => {
  byId(shortcut.dataset.to).focus({ preventScroll: true });
  byId(shortcut.dataset.to).closest('.card').scrollIntoView();
});
document.addEventListener('outdated', () => lookAfter(PAUSE.input));
document.addEventListener('visibilitychange', () => { if (!document.hidden) lookAfter(0); });
if (!session.token) show(false);
look();
