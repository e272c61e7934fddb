/**
 * stored returns a string that survives a reload. If the browser forbids storage, it lasts as
 * long as the page.
 * @param {'localStorage' | 'sessionStorage'} storage
 * @param {string} name
 */
export function stored(storage, name) {
  // Several clusters can share an origin under different prefixes.
  const key = `murmurate:${new URL('.', location.href).pathname}:${name}`;
  let value = '';
  try {
    value = window[storage].getItem(key) ?? '';
  } catch {
    // Storage is forbidden.
  }
  return {
    get: () => value,
    /** @param {string} next An empty string removes the value. */
    set(next) {
      value = next;
      try {
        if (next) window[storage].setItem(key, next);
        else window[storage].removeItem(key);
      } catch {
        // Storage is forbidden or full.
      }
    },
  };
}
