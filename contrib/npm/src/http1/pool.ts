import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

import { Timeout } from '../timeout.js';
import { Connection, type Exchange } from './connection.js';
import type { Dial } from './dial.js';

/** Read once, so that requests are still sent while an application's test has fake timers. */
const { setImmediate, setTimeout } = timers;

/** Shorter than the idle timeouts of nodes and common proxies, so that the client closes first. */
const IDLE_MS = 30_000;
/** A request that crosses the server's close cannot be told from one that took effect, so reuse ends this much earlier. */
const KEEP_ALIVE_MARGIN_MS = 1000;
const SWEEP_MS = 10_000;
const MAX_IDLE = 256;
/** No server closes a connection for having been idle so briefly. */
const JUST_USED_MS = 50;
/** Until then a request keeps its new connection. Otherwise, a pool that is too small would never grow. */
const SLOW_CONNECT_MS = 200;

/**
 * The connections to one server. A request never waits for another: if no connection is idle, it gets a new one.
 * If that one is slow to connect, the request takes the next that is free.
 *
 * The package has its own HTTP client because `node:http` and undici take much more CPU time for a request.
 */
export class Pool {
  readonly #dial: Dial;
  readonly #open = new Set<Connection>();
  /** The last one is used first, so that those of a past burst expire. */
  #idle: { connection: Connection; since: number; expiresAt: number }[] = [];
  /** The connections that have been slow to connect, oldest first. */
  readonly #slow = new Set<Connection>();
  #maxIdle = MAX_IDLE;
  /** Runs while any connection is open. */
  readonly #sweeper = new Timeout(this.#sweep.bind(this));

  constructor(dial: Dial) {
    this.#dial = dial;
  }

  send(exchange: Exchange): void {
    // A proxy may have closed the connection while a handler blocked the event loop. A request that is written before
    // the loop has read its sockets again would fail, and could not be told from one that took effect.
    const next = this.#idle.at(-1);
    const needsCheck = exchange.reuse === 'checked' && next && performance.now() - next.since > JUST_USED_MS;
    if (needsCheck) setImmediate(this.#sendNow.bind(this), exchange);
    else this.#sendNow(exchange);
  }

  /** Takes back a connection that has read a whole response. */
  release(connection: Connection, keepAliveMs: number): void {
    const idleMs = Math.min(IDLE_MS, keepAliveMs - KEEP_ALIVE_MARGIN_MS);
    const isWorthKeeping = idleMs > 0 && this.#idle.length < this.#maxIdle;
    if (!isWorthKeeping) {
      connection.close();
      return;
    }
    const now = performance.now();
    this.#idle.push({ connection, since: now, expiresAt: now + idleMs });
    this.#relieveSlow();
  }

  /** Drops a connection that has closed. */
  forget(closed: Connection): void {
    this.#open.delete(closed);
    this.#slow.delete(closed);
    this.#idle = this.#idle.filter(({ connection }) => connection !== closed);
    if (this.#open.size === 0) this.#sweeper.clear();
  }

  closeIdle(): void {
    for (const { connection } of this.#idle) connection.close();
  }

  /** Closes each connection as soon as it has no request. */
  drain(): void {
    this.#maxIdle = 0;
    this.closeIdle();
  }

  close(): void {
    for (const connection of this.#open) connection.close();
  }

  #sendNow(exchange: Exchange): void {
    const mayReuse = exchange.reuse !== 'never';
    const idle = mayReuse ? this.#takeIdle() : undefined;
    const connection = idle ?? this.#connect();
    connection.send(exchange);
    if (mayReuse && !idle) setTimeout(this.#noteIfSlow.bind(this), SLOW_CONNECT_MS, connection).unref();
  }

  #noteIfSlow(connection: Connection): void {
    // After a stall, timers fire before the event loop has seen which connections have opened or closed meanwhile.
    setImmediate(() => {
      if (connection.isConnecting) this.#slow.add(connection);
      this.#relieveSlow();
    });
  }

  #relieveSlow(): void {
    for (const slow of this.#slow) {
      if (slow.isConnecting) {
        const idle = this.#takeIdle();
        if (!idle) return;
        slow.handOver(idle);
      }
      this.#slow.delete(slow);
    }
  }

  #takeIdle(): Connection | undefined {
    for (let idle = this.#idle.pop(); idle; idle = this.#idle.pop()) {
      if (performance.now() < idle.expiresAt) return idle.connection;
      idle.connection.close();
    }
    return undefined;
  }

  #connect(): Connection {
    const connection = new Connection(this.#dial, this);
    if (this.#open.size === 0) this.#sweeper.start(SWEEP_MS);
    this.#open.add(connection);
    return connection;
  }

  #sweep(): void {
    this.#sweeper.start(SWEEP_MS);
    for (const { connection, expiresAt } of this.#idle) {
      if (performance.now() >= expiresAt) connection.close();
    }
  }
}
