import type { OutgoingHttpHeader } from 'node:http';

import { linesOf } from './responseend.js';
import { LIMIT_HEADER, tighterHeaders, type ReadHeader } from './tighter.js';
import { isObject } from './transport.js';
import type { Verdict } from './verdict.js';

const LIST = /^(vary|set-cookie|access-control-expose-headers)$/i;
/** The headers that show whether a handler has added rate limit headers of its own. */
const TELLING = /^(ratelimit|(x-)?ratelimit-remaining)$/i;

interface HeaderWriter {
  /** In lower case. */
  getHeaderNames?(): string[];
  getHeader(name: string): OutgoingHttpHeader | null | undefined;
  setHeader(name: string, value: string | string[]): unknown;
  removeHeader(name: string): unknown;
}

/** Adds a verdict's headers to a response before its handler runs. Lists keep the values that they have. */
export function setHeaders(verdict: Verdict, response: HeaderWriter): void {
  // Express gives each response a class of its own, so every lookup of a method is slow.
  const setHeader = response.setHeader.bind(response);
  const mayCollide = response.getHeaderNames?.().some((name) => LIST.test(name) || LIMIT_HEADER.test(name)) ?? true;
  const isNested = mayCollide && verdict.headers.some(([name]) => TELLING.test(name) && response.getHeader(name));
  let previous = '';
  for (const [name, value] of verdict.headers) {
    if (isNested && LIMIT_HEADER.test(name)) continue;
    // The lines of one header are adjacent.
    const appends = name === previous || (mayCollide && LIST.test(name));
    const earlier = appends ? response.getHeader(name) : undefined;
    setHeader(name, earlier ? [earlier, value].flat().map(String) : value);
    previous = name;
  }
  if (!isNested) return;
  // A denial is the tightest, whatever it has left.
  const shown = readerOf(response);
  const listsOnly: ReadHeader = (name) => (/^ratelimit(-policy)?$/.test(name) ? shown(name) : undefined);
  merge(verdict, response, verdict.allowed ? shown : listsOnly, false);
}

/** Merges the rate limit headers that a handler sets, as a proxy does, with the verdict's just before they are sent. */
export function keepTighter(verdict: Verdict, response: HeaderWriter): void {
  const telling = verdict.headers.filter(([name]) => TELLING.test(name));
  const writeHead: unknown = Reflect.get(response, 'writeHead');
  if (telling.length === 0 || typeof writeHead !== 'function') return;

  Reflect.set(response, 'writeHead', (...args: unknown[]): unknown => {
    if (Reflect.get(response, 'headersSent')) return writeHead.apply(response, args) as unknown;
    const given = args.at(-1);
    if (isObject(given)) args[args.length - 1] = moveLimits(given, response);
    // A handler that has removed a header wants none.
    const hasChanged = telling.some(([name, value]) => (response.getHeader(name) ?? value) !== value);
    if (hasChanged) merge(verdict, response, readerOf(response), args[0] === 429);
    return writeHead.apply(response, args) as unknown;
  });
}

/** Moves the rate limit headers from an argument of `writeHead`, where they would replace the merged ones, to the response. */
function moveLimits(given: object, response: HeaderWriter): object {
  const limits = linesOf(given).filter(([name]) => LIMIT_HEADER.test(name));
  for (const [name] of limits) response.setHeader(name, valuesOf(limits, name));
  return limits.length > 0 ? withoutLimits(given) : given;
}

/** Returns the headers of a finished response, with those of a verdict added. */
export function joinHeaders(verdict: Verdict, { headers: own, status }: Response): Headers {
  const headers = new Headers(own);
  for (const [name, value] of verdict.headers) {
    if (LIST.test(name) || !own.has(name)) headers.append(name, value);
  }
  if (!verdict.headers.some(([name]) => LIMIT_HEADER.test(name) && own.has(name))) return headers;

  for (const [name, value] of tighterHeaders(ownReader(verdict), (name) => own.get(name) ?? undefined, status === 429)) {
    if (value === undefined) headers.delete(name);
    else headers.set(name, value);
  }
  return headers;
}

function merge(verdict: Verdict, response: HeaderWriter, shown: ReadHeader, isDenied: boolean): void {
  for (const [name, value] of tighterHeaders(ownReader(verdict), shown, isDenied)) {
    if (value === undefined) response.removeHeader(name);
    else response.setHeader(name, value);
  }
}

function ownReader({ headers }: Verdict): ReadHeader {
  return (wanted) => headers.find(([name]) => name.toLowerCase() === wanted)?.[1];
}

function readerOf(response: HeaderWriter): ReadHeader {
  return (name) => response.getHeader(name)?.toString();
}

function valuesOf(lines: [string, string][], wanted: string): string {
  return lines.flatMap(([name, value]) => (name === wanted ? [value] : [])).join(', ');
}

/** Filters headers in any of the forms that `writeHead` takes, and keeps that form. */
function withoutLimits(headers: object): object {
  const stays = (name: unknown): boolean => !LIMIT_HEADER.test(String(name));
  if (!Array.isArray(headers)) return Object.fromEntries(Object.entries(headers).filter(([name]) => stays(name)));
  if (Array.isArray(headers[0])) return (headers as unknown[][]).filter(([name]) => stays(name));
  return (headers as unknown[]).filter((_, i) => stays(headers[i - (i % 2)]));
}
