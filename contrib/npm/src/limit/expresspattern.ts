// Returns the pattern of a mount as the application wrote it, so that Express 4 and 5 give the same names.

export type Pattern = string | RegExp | Pattern[];

/** What a layer keeps of its pattern. */
export interface Compiled {
  /** The pattern, which the routers of early Express 5 releases do not keep. */
  rawPath?: Pattern;
  /** Whether the pattern is "/", in Express 5. */
  slash?: boolean;
  /** Express 4 keeps only the compiled pattern, and a key for each of its groups. */
  regexp?: RegExp;
  keys?: { name: string | number }[];
}

/** Stands for a prefix that the router does not show. */
const UNKNOWN_PREFIX = '/...';

/** How Express 4 ends each prefix that it compiles. It joins those of a list with "|". */
const END = String.raw`\/?(?=\/|$)`;

/** A parameter as Express 4 compiles it, with the slash or dot before it. One that follows another excludes what separates them. */
const PARAMETER = String.raw`\(\?:(?:\\([/.]))?\((?:\[\^\\?\/(?:\\\.)?\]|\(\?:\(\?!\\?\/\|[^)]*\)\.\))\+\?\)\)`;
/** A parameter, an escaped character, or the start of another group. */
const TOKEN = new RegExp(String.raw`${PARAMETER}|\\(.)|\((?!\?)`, 'g');

/** Returns the pattern of a mount, without a final slash. A list is separated by commas. */
export function mountPattern({ rawPath, slash, regexp, keys = [] }: Compiled): string {
  if (rawPath !== undefined) return [rawPath].flat().map((path) => String(path).replace(/\/+$/, '')).join();
  if (regexp) return decompile(regexp, keys.map(({ name }) => name));
  return slash ? '' : UNKNOWN_PREFIX;
}

function decompile(regexp: RegExp, names: (string | number)[]): string {
  const { source } = regexp;
  const isFromText = source.startsWith('^') && source.endsWith(END);
  if (!isFromText) return String(regexp).replace(/\/+$/, '');

  const prefixes = source.slice(1, -END.length).replaceAll(`${END}|^`, ',');
  return prefixes.replace(TOKEN, (token, separator: string | undefined, escaped: string | undefined) => {
    if (escaped !== undefined) return '/.'.includes(escaped) ? escaped : token;
    const name = names.shift();
    return token === '(' ? token : `${separator ?? ''}:${String(name)}`;
  });
}
