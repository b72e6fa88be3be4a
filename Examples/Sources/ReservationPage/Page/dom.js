// Creates and arranges elements. Text is never parsed as HTML, because names and labels come from a spreadsheet.

/** @param {string} id */
export function byId(id) { return /** @type {HTMLElement} */ (document.getElementById(id)); }

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string>} attributes
 * @param {(Node | string)[]} children
 */
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/**
 * A button that treats a double click as one click.
 * @param {string} text
 * @param {() => unknown} act
 * @param {Record<string, string>} attributes
 */
export function button(text, act, attributes = {}) {
  const element = make('button', { type: 'button', ...attributes }, text);
  element.addEventListener('click', event => {
    if (event.detail < 2 && element.getAttribute('aria-disabled') !== 'true') act();
  });
  return element;
}

/**
 * Unlike `disabled`, this leaves the focus where it is.
 * @param {Element} element
 * @param {boolean} isEnabled
 */
export function enable(element, isEnabled) { element.setAttribute('aria-disabled', String(!isEnabled)); }

/**
 * Does not set unchanged text, because a screen reader would read it again.
 * @param {Element} element
 * @param {string} text
 */
export function setText(element, text) { if (element.textContent !== text) element.textContent = text; }

/**
 * @param {string} label
 * @param {HTMLElement} control
 */
export function field(label, control) { return make('label', { class: 'field' }, label, control); }

/**
 * Shows one child for each value. A child whose key is unchanged is reused, so it keeps the focus.
 * @template Value
 * @param {HTMLElement} list
 * @param {Value[]} values
 * @param {(value: Value) => string} keyOf
 * @param {(value: Value) => HTMLElement} render
 */
export function arrange(list, values, keyOf, render) {
  const keys = values.map(keyOf);
  const kept = new Map();
  for (const child of [...list.children]) {
    const key = child.getAttribute('data-key') ?? '';
    if (keys.includes(key)) kept.set(key, child);
    else child.remove();
  }
  for (const [place, key] of keys.entries()) {
    const child = kept.get(key) ?? render(values[place]);
    child.dataset.key = key;
    if (list.children[place] !== child) list.insertBefore(child, list.children[place] ?? null);
  }
}

/**
 * Keyboard users must not lose their place when `paint` takes the focused element away.
 * @param {HTMLElement} fallback
 * @param {() => void} paint
 */
export function keepingFocus(fallback, paint) {
  const focused = document.activeElement;
  paint();
  if (focused && !focused.isConnected) fallback.focus({ preventScroll: true });
}
