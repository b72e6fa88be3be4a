// What the page says: to the eye in messages, to the ear through the announcer.
import { t } from './words.js';

const notices = document.getElementById('notices');
const find = id => notices.querySelector(`[data-id="${CSS.escape(id)}"]`);

export function announce(text) { document.getElementById('announcer').textContent = text; }

/** Where the focus was before it went to a message. */
let place = null;
document.querySelector('main').addEventListener('focusin', event => { place = event.target; });

/** Takes a message back, if it is still there. */
export function unsay(id) { find(id)?.remove(); }

/**
 * A message with at most one thing to do next. One with the `id` of an earlier one takes its place. With `onClose` it
 * stands for something under way, which closing it ends.
 */
export function notice(text, { action, label, calm = false, id, onClose } = {}) {
  const box = document.createElement('div');
  box.className = calm ? 'notice calm' : 'notice';
  if (id) { unsay(id); box.dataset.id = id; }
  if (onClose) box.dataset.isUnderWay = true;
  box.setAttribute('role', calm ? 'status' : 'alert');
  const words = document.createElement('p');
  words.textContent = text;
  const buttons = document.createElement('div');
  buttons.className = 'buttons';
  const button = (label, act) => {
    const element = document.createElement('button');
    element.type = 'button';
    element.textContent = label;
    element.addEventListener('click', () => {
      // Keyboard users must not lose their place when they close a message.
      const hadFocus = box.contains(document.activeElement);
      box.remove();
      if (hadFocus) (place?.isConnected ? place : document.getElementById('offer')).focus({ preventScroll: true });
      act?.();
    });
    buttons.append(element);
  };
  if (label) button(label, action);
  button(t.dismiss, onClose);
  box.append(words, buttons);
  notices.prepend(box);
  // What is under way must not go on unseen.
  const others = [...notices.children].filter(other => !other.dataset.isUnderWay);
  for (const old of others.slice(3)) old.remove();
}
