// Templates and redrawing. State lives in the modules that own it; after a change, they call
// redraw, and Preact updates what differs.
import htm from '../lib/htm/htm.mjs';
import { h, render } from '../lib/preact/preact.mjs';

export { cloneElement, Component, createRef } from '../lib/preact/preact.mjs';

// Control, format (including bidi and zero-width) and other characters that show nothing.
const invisible = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;

/**
 * visible replaces each invisible character by an escape such as \u202E.
 * @param {string} text
 */
function visible(text) {
  return text.replace(invisible, (char) => {
    const code = (char.codePointAt(0) ?? 0).toString(16).toUpperCase();
    return code.length > 4 ? `\\u{${code}}` : `\\u${code.padStart(4, '0')}`;
  });
}

/** @type {(child: any) => any} */
const visibleChild = (child) =>
  typeof child === 'string' ? visible(child) : Array.isArray(child) ? child.map(visibleChild) : child;

/**
 * @param {any} type
 * @param {Record<string, any> | null} props
 * @param {any[]} children
 */
function element(type, props, ...children) {
  for (const name of ['title', 'aria-label']) {
    if (typeof props?.[name] === 'string') props[name] = visible(props[name]);
  }
  return h(type, props, ...children.map(visibleChild));
}

/**
 * html builds elements from a template. Every string becomes text with its invisible
 * characters escaped, so a sentence in a template must not span lines.
 */
export const html = htm.bind(element);

let draw = () => {};
let scheduled = false;

/** redraw renders the page again, once for all changes of the current task. */
export function redraw() {
  if (scheduled) return;
  scheduled = true;
  queueMicrotask(() => {
    scheduled = false;
    draw();
  });
}

/**
 * @param {import('preact').FunctionComponent} App
 * @param {Element} root
 */
export function mount(App, root) {
  draw = () => render(h(App, null), root);
  draw();
}

/**
 * submitted stops the browser from sending a form, and returns a reader of its fields. Fields
 * keep their own values, so that a redraw never changes what the user has typed.
 * @param {SubmitEvent} event
 * @returns {(name: string) => string}
 */
export function submitted(event) {
  event.preventDefault();
  const data = new FormData(/** @type {HTMLFormElement} */ (event.currentTarget));
  return (name) => String(data.get(name) ?? '');
}

/** @param {Event} event */
export const valueOf = (event) => /** @type {HTMLInputElement} */ (event.target).value;
