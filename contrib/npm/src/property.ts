/**
 * Returns `object[name]`. It is for the many properties that the middleware reads to describe a request for the policies.
 *
 * Express gives each request a hidden class of its own. V8 then prepares a cache entry for each property that is read
 * with a dot, and no other request can use it. `Reflect.get` skips that work.
 */
export function get<T extends object, Name extends keyof T>(object: T, name: Name): T[Name] {
  return Reflect.get(object, name);
}
