import type { Socket } from 'node:net';

import { Timeout } from '../timeout.js';
import type { Dial } from './dial.js';
import { ResponseReader, type Reply } from './reader.js';

const CLOSED_EARLY = 'the connection closed before the end of the response';

/** A request and its caller. */
export interface Exchange {
  /** The head and the body. */
  message: string;
  connectMs: number;
  totalMs: number;
  /** When it may take an idle connection. `checked` first lets the event loop see whether the server has closed it. */
  reuse: 'at once' | 'checked' | 'never';
  keepsProcessAlive: boolean;
  /** It is called once. */
  onOutcome: (outcome: Outcome) => void;
}

/** How a request has ended. `leftMs` is what remains of its `totalMs`, as a Timeout counts. */
export type Outcome = (Pick<Reply, 'status' | 'text'> | Failure) & { leftMs: number };

interface Failure {
  reason: string;
  isTimeout: boolean;
  /** Whether the server may have received the request. */
  wasSent: boolean;
}

/** What a connection tells its pool. */
interface Owner {
  release(connection: Connection, keepAliveMs: number): void;
  forget(connection: Connection): void;
}

/**
 * An HTTP/1.1 connection. It carries one request at a time, because a server answers pipelined requests in order, and a
 * slow one would delay the rest. Any failure closes it, so that a late response cannot reach another caller.
 */
export class Connection {
  readonly #owner: Owner;
  readonly #socket: Socket;
  readonly #reader = new ResponseReader();
  readonly #connectTimeout = new Timeout(this.#expire.bind(this));
  readonly #totalTimeout = new Timeout(this.#expire.bind(this));
  #isReady = false;
  /** Undefined while the connection is idle, and after it has closed. */
  #exchange: Exchange | undefined;

  constructor(dial: Dial, owner: Owner) {
    this.#owner = owner;
    this.#socket = dial(this.#onReady.bind(this), this.#onData.bind(this));
    this.#socket.on('end', this.#onEnd.bind(this));
    this.#socket.on('error', (error: NodeJS.ErrnoException) => {
      this.close(error.message || String(error.code));
    });
    this.#socket.on('close', () => {
      this.close();
    });
  }

  /** Sends a request. The connection must be new or idle. */
  send(exchange: Exchange): void {
    this.#exchange = exchange;
    this.#totalTimeout.start(exchange.totalMs);
    if (exchange.keepsProcessAlive) this.#socket.ref();
    else this.#socket.unref();
    // Nothing is written before the connection is up, so an earlier failure is safe to retry.
    if (this.#isReady) this.#socket.write(exchange.message);
    else this.#connectTimeout.start(exchange.connectMs);
  }

  /** Whether the connection's request has yet to be written. */
  get isConnecting(): boolean {
    return !this.#isReady && this.#exchange !== undefined;
  }

  /** Closes a connection that is still connecting, and sends its request on an idle one. */
  handOver(idle: Connection): void {
    if (this.#exchange) idle.send({ ...this.#exchange, totalMs: this.#totalTimeout.leftMs });
    this.#exchange = undefined;
    this.close();
  }

  /** Closes the connection, and fails its request if it has one. It may be called again. */
  close(reason = CLOSED_EARLY, isTimeout = false): void {
    const exchange = this.#exchange;
    const { leftMs } = this.#totalTimeout;
    this.#exchange = undefined;
    this.#connectTimeout.clear();
    this.#totalTimeout.clear();
    this.#socket.destroy();
    this.#owner.forget(this);
    exchange?.onOutcome({ reason, isTimeout, wasSent: this.#isReady, leftMs });
  }

  #onReady(): void {
    this.#isReady = true;
    this.#connectTimeout.clear();
    if (this.#exchange) this.#socket.write(this.#exchange.message);
  }

  #onData(bytes: string): void {
    // Some proxies send a 408 before they close an idle connection.
    if (!this.#exchange) {
      this.close();
      return;
    }
    let reply: Reply | undefined;
    try {
      reply = this.#reader.read(bytes);
    } catch (error) {
      this.close((error as Error).message);
    }
    if (reply) this.#complete(reply);
  }

  #onEnd(): void {
    const reply = this.#reader.end();
    if (reply) this.#complete(reply);
    else this.close();
  }

  #complete({ status, text, keepAliveMs }: Reply): void {
    const exchange = this.#exchange;
    const { leftMs } = this.#totalTimeout;
    this.#exchange = undefined;
    this.#totalTimeout.stop();
    this.#socket.unref();
    // A server that has refused a large request early may never read the rest.
    const isStillWriting = this.#socket.writableLength > 0;
    if (isStillWriting) this.close();
    else this.#owner.release(this, keepAliveMs);
    exchange?.onOutcome({ status, text, leftMs });
  }

  #expire(): void {
    this.close(this.#isReady ? 'timed out' : 'timed out connecting', true);
  }
}
