import { isObject } from '../transport.js';
import { checkSize, CONSUMED, UnreadableBody } from './buffer.js';
import { Fields } from './fields.js';
import { reduceJSON } from './json.js';
import { reduceMultipart } from './multipart.js';
import { encodeForm, matchingPairs, reduceForm } from './urlencoded.js';

const FORM_TYPE = /^\s*application\/x-www-form-urlencoded/i;
const JSON_TYPE = /^\s*application\/([\w.-]+\+)?json\s*(;|$)/i;
const MULTIPART_TYPE = /^\s*multipart\//i;
const BYTE_ORDER_MARK = /^\xEF\xBB\xBF/;
const OBJECT_START = /^[ \t\r\n]*\{/;
const UNKNOWN_FORMAT = 'the body is neither a JSON object in UTF-8 nor a form';

/**
 * Returns at most `limit` bytes, one in each character, in which a node finds the same fields as in the body.
 * The body is bytes, or what a parser has made of them.
 */
export function excerpt(body: unknown, contentType: string, limit: number, names: string[]): string {
  const fields = new Fields(names);
  const isUnparsed = typeof body === 'string' || body instanceof Uint8Array;
  const content = isUnparsed ? body : serialize(body, contentType, fields);
  checkSize(Buffer.byteLength(content));
  let text = (Buffer.isBuffer(content) ? content : Buffer.from(content)).toString('latin1');
  if (text.length > limit && isUnparsed) text = reduce(text, contentType, fields);
  if (text.length > limit) throw new UnreadableBody('the fields of the body that rate limits depend on are too large');
  return text;
}

function reduce(text: string, contentType: string, fields: Fields): string {
  if (MULTIPART_TYPE.test(contentType)) return reduceMultipart(text, contentType, fields);
  const isForm = FORM_TYPE.test(contentType);
  const unmarked = text.replace(BYTE_ORDER_MARK, '');
  if (OBJECT_START.test(unmarked)) {
    // Many handlers decode JSON whatever the Content-Type says, but a form's parser may get this body too.
    const hasPairs = isForm && text.includes('&');
    const isAlsoForm = hasPairs || (!JSON_TYPE.test(contentType) && matchingPairs(text, fields).length > 0);
    if (isAlsoForm) throw new UnreadableBody('the body could be JSON or a form; send it as application/json');
    return reduceJSON(unmarked, fields);
  }
  const isPlainText = !BYTE_ORDER_MARK.test(text) && !text.includes('\0'); // JSON in UTF-16 has zeros
  if (isForm && isPlainText) return reduceForm(text, fields);
  throw new UnreadableBody(UNKNOWN_FORMAT);
}

/** Encodes the fields of a parsed body. A node reads a JSON object under any Content-Type. */
function serialize(body: unknown, contentType: string, fields: Fields): string {
  if (body === undefined) throw new UnreadableBody(CONSUMED);
  // Lists, maps and streams do not have their content in named members.
  if (!isObject(body) || Symbol.iterator in body || Symbol.asyncIterator in body) {
    throw new UnreadableBody(UNKNOWN_FORMAT);
  }
  const kept = pick(body, '', fields);
  if (FORM_TYPE.test(contentType)) return encodeForm(kept).toString();
  // No text within a string may pass for a pair of a form, or for a multipart delimiter.
  return JSON.stringify(kept).replace(/[&;]|-(?=-)/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`);
}

/** Copies the members that could be fields. A list or an object that is a field loses its content. */
function pick(object: Record<string, unknown>, prefix: string, fields: Fields): object {
  const kept = new Map<string, unknown>();
  for (const name of Object.keys(object)) {
    const path = prefix + name.replace(/\[([^[\]]+)\]/g, '.$1'); // simple parsers of forms keep the brackets
    const kind = fields.classify(path);
    if (kind === 'other') continue;
    const value = object[name];
    if (Array.isArray(value)) kept.set(name, []);
    else if (isObject(value)) kept.set(name, kind === 'parent' ? pick(value, `${path}.`, fields) : {});
    else kept.set(name, typeof value === 'bigint' ? String(value) : value);
  }
  return Object.fromEntries(kept);
}
