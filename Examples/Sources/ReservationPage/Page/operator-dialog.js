// Asks the operator for a reason, and stays open until the service has done what was asked.
import { byId } from './dom.js';
import { explain } from './operator-common.js';
import { t } from './operator-words.js';

/** In bytes, which is how the service counts. */
const LONGEST_REASON = 200;

const dialog = /** @type {HTMLDialogElement} */ (byId('dialog'));
const input = /** @type {HTMLInputElement} */ (byId('reason'));

/**
 * @typedef {object} Question
 * @property {string} title also the label of the button
 * @property {string} subject
 * @property {string} help
 * @property {HTMLElement[]} [fields]
 * @property {() => string} [check] what is wrong with the fields; empty if nothing is
 */

/** @param {string} reason */
function flawOf(reason) {
  if (!reason) return t.noReason;
  return new TextEncoder().encode(reason).length > LONGEST_REASON ? t.longReason : '';
}

/** @param {boolean} isBusy whether to keep the dialog open, so that the operator cannot miss the response */
function setBusy(isBusy) {
  for (const id of ['dialog-do', 'dialog-back']) byId(id).toggleAttribute('disabled', isBusy);
  dialog.onkeydown = event => { if (isBusy && event.key === 'Escape') event.preventDefault(); };
  if (isBusy) input.focus();
}

/**
 * @template Answer
 * @param {Question} question
 * @param {(reason: string) => Promise<Answer>} act
 * @returns {Promise<Answer | null>} null when the operator went back
 */
export function withReason({ title, subject, help, fields = [], check = () => '' }, act) {
  for (const [part, text] of Object.entries({ title, subject, help, do: title, error: '' })) byId(`dialog-${part}`).textContent = text;
  byId('dialog-fields').replaceChildren(...fields);
  input.value = '';
  /** @type {Answer | null} */
  let answer = null;
  byId('dialog-back').onclick = () => dialog.close();
  byId('dialog-form').onsubmit = async event => {
    event.preventDefault();
    const reason = input.value.trim();
    const flaw = check() || flawOf(reason);
    byId('dialog-error').textContent = flaw;
    if (flaw) return;
    setBusy(true);
    try {
      answer = await act(reason);
      dialog.close();
    } catch (error) {
      byId('dialog-error').textContent = explain(error);
    }
    setBusy(false);
  };
  dialog.showModal();
  return new Promise(resolve => dialog.addEventListener('close', () => resolve(answer), { once: true }));
}
