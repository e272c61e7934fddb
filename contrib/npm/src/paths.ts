/** The most further paths that a node accepts. */
export const MAX_OTHER_PATHS = 8;

/** The percent-encoded names of a request, without its query. */
export interface Paths {
  sent: string;
  /** The path that the application routes by. */
  routed: string;
  /** Names that can make a policy apply, but exempt nothing. The most useful come first. */
  others: string[];
}

/** Splits a request's target. A full URL stays in `path`, because a node reads its host from there. */
export function splitTarget(target: string): { path: string; query: string } {
  const withoutFragment = before(target, '#');
  const path = before(withoutFragment, '?');
  return { path, query: withoutFragment.slice(path.length + 1) };
}

function before(text: string, separator: string): string {
  const end = text.indexOf(separator);
  return end < 0 ? text : text.slice(0, end);
}

/**
 * Returns a path relative to a mount's prefix, and then to each shorter prefix.
 * Frameworks join the prefixes of nested mounts, so each segment may have been one.
 */
export function relativePaths(path: string, prefix: string): string[] {
  if (prefix === '') return [];
  const segments = path.split('/').slice(1);
  const deepest = prefix.replace(/\/$/, '').split('/').length - 1;
  const shallowest = Math.max(deepest - MAX_OTHER_PATHS, 0);
  const paths: string[] = [];
  for (let depth = deepest; depth > shallowest; depth--) paths.push(`/${segments.slice(depth).join('/')}`);
  return paths;
}
