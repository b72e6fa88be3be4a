// The buyers' page: starts its parts, and keeps them up to date.
import { beginCart } from './cart.js';
import { readShop } from './catalogue.js';
import { byId } from './dom.js';
import { lookAgain, lookSoon, news } from './holds.js';
import { beginOrders } from './orders.js';
import { resume } from './reserve.js';
import { Shelf } from './shelf.js';
import { t, translate } from './words.js';

/**
 * The polling intervals, in milliseconds, for changes that live events do not report: new and closed items, and the
 * shop's actions on reservations.
 */
const PAUSE = { items: 3000, reservations: 20_000 };
const shelf = new Shelf(onConnection);
let wasLost = false;
let hasBegun = false;

/** @param {boolean} isConnected */
function onConnection(isConnected) {
  if (isConnected && wasLost) lookAgain();
  wasLost = !isConnected;
  byId('live').classList.toggle('on', isConnected);
  byId('live-text').textContent = isConnected ? t.live : t.lost;
}

async function followShop() {
  // Once the page has started, the event stream reports the state of the connection.
  const hasChanged = !(hasBegun && document.hidden) && await readShop().catch(() => { if (!hasBegun) onConnection(false); });
  setTimeout(followShop, PAUSE.items);
  if (!hasChanged) return;
  // Resume before anything can be clicked, or the buyer could repeat a request from before the reload.
  if (!hasBegun) resume();
  hasBegun = true;
  shelf.show();
  news.dispatchEvent(new Event('change'));
}

translate();
document.title = t.eyebrow;
beginCart();
beginOrders();
followShop();
document.addEventListener('visibilitychange', () => { if (!document.hidden) lookAgain(); });
// Poll even if the buyer has no reservations, because the shop may reserve for the buyer, or confirm late.
setInterval(() => { if (!document.hidden) lookSoon(); }, PAUSE.reservations);
