import { isObject } from '../transport.js';
import { nextOrdinal } from './origin.js';
import type { UnnamedLimit } from './unnamed.js';

/** A Fastify instance. That of a plugin has its parent as its prototype. */
interface Instance {
  prefix?: string;
}

interface RoutedRequest {
  routeOptions?: { url?: string | undefined; method?: string | string[] | undefined };
}

/** A call of `addHook` with a limit. */
interface Scope {
  limit: UnnamedLimit;
  name: string;
}

/** The limit of each hook that needs default names. */
export const limits = new WeakMap<object, UnnamedLimit>();

/** The scopes that cover the routes of each instance, outermost first. */
const scopesByInstance = new WeakMap<Instance, Scope[]>();

/** How often each request has met each limit, and each kind of limit on its route. */
const visitsByRequest = new WeakMap<RoutedRequest, Map<UnnamedLimit | string, number>>();

/** Names the counter of the route or plugin for which a limit's hook is running. `instance` is the hook's `this`. */
export function fastifyCounter(limit: UnnamedLimit, request: RoutedRequest, instance: unknown): string {
  // If one of the application's functions calls the hook, nothing says where that function was added.
  if (!isInstance(instance)) return limit.nameByOrigin('app');

  const visits = visitsByRequest.get(request) ?? new Map<UnnamedLimit | string, number>();
  visitsByRequest.set(request, visits);

  // Fastify calls a hook once for each plugin that has added it. Any further call is for the route.
  const scopes = scopesOf(instance).filter((scope) => scope.limit === limit);
  const scope = scopes[nextOrdinal(visits, limit)];
  return scope?.name ?? limit.nameAt(routeLabel(request, instance), nextOrdinal(visits, limit.kind));
}

function routeLabel({ routeOptions }: RoutedRequest, { prefix = '' }: Instance): string {
  if (routeOptions?.url === undefined) return `not found ${prefix}`;
  // Fastify adds routes of its own for one handler: HEAD beside GET, and a plugin's "/" with and without the slash.
  const methods = [routeOptions.method].flat();
  const method = methods.includes('GET') || methods.includes('HEAD') ? 'GET' : methods.sort().join(',');
  return `${method} ${routeOptions.url.replace(/\/+$/, '')}`;
}

/** Hooks cannot be added once Fastify serves, so all plugins are read at the first request. */
function scopesOf(instance: Instance): Scope[] {
  if (!scopesByInstance.has(instance)) readPlugin(rootOf(instance), [], new Map());
  return scopesByInstance.get(instance) ?? [];
}

function readPlugin(instance: Instance, inherited: Scope[], ordinals: Map<string, number>): void {
  const scopes = [...inherited];
  const label = `app ${instance.prefix ?? ''}`;
  const occurrences = new Map<UnnamedLimit, number>();
  const hooks = internal(instance, 'fastify.hooks') as Record<string, object[]>;
  for (const hook of Object.values(hooks).flat()) {
    const limit = limits.get(hook);
    if (!limit) continue;
    // A plugin's lists also contain the hooks of its ancestors.
    const timesInherited = inherited.filter((scope) => scope.limit === limit).length;
    const occurrence = nextOrdinal(occurrences, limit);
    if (occurrence < timesInherited) continue;
    const ordinal = nextOrdinal(ordinals, `${label}\n${limit.kind}`);
    scopes.push({ limit, name: limit.nameAt(label, ordinal) });
  }
  scopesByInstance.set(instance, scopes);
  for (const child of internal(instance, 'fastify.children') as Instance[]) readPlugin(child, scopes, ordinals);
}

function rootOf(instance: Instance): Instance {
  const parent: unknown = Object.getPrototypeOf(instance);
  return isInstance(parent) ? rootOf(parent) : instance;
}

function isInstance(value: unknown): value is Instance {
  if (!isObject(value)) return false;
  if (scopesByInstance.has(value)) return true;
  return isObject(internal(value, 'fastify.hooks')) && Array.isArray(internal(value, 'fastify.children'));
}

/** Fastify has no public list of a plugin's hooks or children. */
function internal(instance: object, description: string): unknown {
  const symbol = Object.getOwnPropertySymbols(instance).find((own) => own.description === description);
  return symbol && Reflect.get(instance, symbol);
}
