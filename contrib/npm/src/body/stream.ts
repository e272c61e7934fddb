import type { Readable } from 'node:stream';

import { get } from '../property.js';
import { CUT_OFF, UnreadableBody, type BodyBuffer } from './buffer.js';

/** How much each stream held after `peek` had put its bytes back. */
const putBack = new WeakMap<Readable, number>();

/** Whether anything but `peek` has read from a stream. A parser that inflates can be done before the stream's end. */
export function isConsumed(stream: Readable): boolean {
  if (get(stream, 'readableEnded')) return true;
  if (!get(stream, 'readableDidRead')) return false;
  const isIntact = stream.readableLength >= (putBack.get(stream) ?? Infinity);
  return !isIntact;
}

/** Reads a whole stream. Even if that fails, it puts back what it has read. */
export function peek(stream: Readable, buffer: BodyBuffer, left: AbortSignal): Promise<Buffer> {
  if (left.aborted) return Promise.reject(new UnreadableBody(CUT_OFF));
  // Reading an empty stream would emit its end before the application listens.
  if (hasArrived(stream) && stream.readableLength === 0) return Promise.resolve(Buffer.alloc(0));

  const encoding = stream.readableEncoding ?? undefined;
  return new Promise((resolve, reject) => {
    // This must run in the same tick as the last read, or the stream ends.
    const finish = (error?: Error): void => {
      stream.off('readable', read).off('end', read);
      left.removeEventListener('abort', cutOff);
      const bytes = buffer.take();
      if (bytes.length > 0) {
        stream.unshift(encoding ? bytes.toString(encoding) : bytes, encoding);
        putBack.set(stream, stream.readableLength);
      }
      if (error) reject(error);
      else resolve(bytes);
    };
    const cutOff = (): void => {
      finish(new UnreadableBody(CUT_OFF));
    };
    const read = (): void => {
      try {
        while (stream.readableLength > 0) {
          const chunk = stream.read() as Buffer | string;
          buffer.add(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk);
        }
        if (hasArrived(stream)) finish();
      } catch (error) {
        finish(error as Error);
      }
    };
    stream.on('readable', read).on('end', read);
    left.addEventListener('abort', cutOff);
    // Node.js discards the rest only of a body that nobody began to read. It notes a removed listener a tick later.
    left.addEventListener('abort', () => setImmediate(() => stream.resume()));
  });
}

/** Whether the last byte is in the stream's buffer. The public `complete` says that only for HTTP/1 on a socket. */
function hasArrived(stream: Readable): boolean {
  return (stream as Readable & { _readableState: { ended: boolean } })._readableState.ended;
}
