import * as http from 'node:http';
import * as https from 'node:https';
import { urlToHttpOptions } from 'node:url';

import { UnavailableError } from './errors.js';
import { Health } from './health.js';
import { startTimeout } from './timeout.js';

/** Shorter than the idle timeouts of nodes and common proxies, so that the client closes first. */
const IDLE_MS = 30_000;
const MAX_RESPONSE_BYTES = 16 << 20;

export interface Reply {
  status: number;
  text: string;
}

interface Exchange {
  path: string;
  /** The request is a POST if it has a body. */
  body?: string;
  connectMs: number;
  totalMs: number;
  /** A probe does not keep the process alive. */
  isProbe?: boolean;
}

/** One node's address, connections and health. */
export class Endpoint {
  readonly origin: string;
  readonly base: string;
  readonly health: Health;
  readonly #target: http.RequestOptions;
  readonly #pathPrefix: string;
  readonly #secure: boolean;
  readonly #agent: http.Agent;
  readonly #headers: http.OutgoingHttpHeaders;

  constructor(address: string, headers: http.OutgoingHttpHeaders, tls: https.AgentOptions | undefined, timeoutMs: number) {
    const url = parseAddress(address, Boolean(tls));
    this.origin = url.origin;
    this.#target = urlToHttpOptions(url);
    this.#pathPrefix = url.pathname.replace(/\/$/, '');
    this.base = url.origin + this.#pathPrefix;
    this.health = new Health(url.origin, () => this.#isReady(timeoutMs));
    this.#secure = url.protocol === 'https:';
    this.#headers = headers;
    const pool = { keepAlive: true, timeout: IDLE_MS };
    this.#agent = this.#secure ? new https.Agent({ ...tls, ...pool }) : new http.Agent(pool);
  }

  /** Sends one request. It rejects with an UnavailableError that says whether a connection carried it. */
  send({ path, body, connectMs, totalMs, isProbe = false }: Exchange): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const request = (this.#secure ? https : http).request({
        hostname: this.#target.hostname,
        port: this.#target.port,
        path: this.#pathPrefix + path,
        method: body === undefined ? 'GET' : 'POST',
        agent: this.#agent,
        headers: this.#headers,
      });
      const timers: NodeJS.Timeout[] = [];
      let sent = false;
      let done = false;
      const finish = (): void => {
        done = true;
        timers.forEach(clearInterval);
      };
      const fail = (reason: string, isTimeout = false): void => {
        if (done) return;
        finish();
        request.destroy();
        this.health.missed(reason, { isTimeout, isProbe });
        reject(new UnavailableError(`${this.origin}: ${reason}`, sent));
      };
      const after = (ms: number, expire: () => void): void => {
        const timer = startTimeout(ms, expire);
        if (isProbe) timer.unref();
        timers.push(timer);
      };
      if (!request.reusedSocket) {
        after(connectMs, () => {
          if (!sent) fail('timed out connecting', true);
        });
      }
      after(totalMs, () => {
        fail('timed out', true);
      });
      // Nothing is written before the connection is up, so an earlier failure is safe to retry.
      const write = (): void => {
        if (done) return;
        sent = true;
        request.end(body);
      };
      request.on('socket', (socket) => {
        if (isProbe) socket.unref();
        if (request.reusedSocket) write();
        else socket.once(this.#secure ? 'secureConnect' : 'connect', write);
      });
      request.on('error', (error: NodeJS.ErrnoException) => {
        fail(error.message || String(error.code));
      });
      request.on('response', (response) => {
        const chunks: Buffer[] = [];
        let size = 0;
        response.on('data', (chunk: Buffer) => {
          chunks.push(chunk);
          size += chunk.length;
          if (size > MAX_RESPONSE_BYTES) fail('the response is too large');
        });
        response.on('error', (error) => {
          fail(error.message);
        });
        response.on('end', () => {
          finish();
          this.health.responded();
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() });
        });
      });
    });
  }

  close(): void {
    this.health.close();
    this.#agent.destroy();
  }

  async #isReady(timeoutMs: number): Promise<boolean> {
    try {
      const { status } = await this.send({ path: '/readyz', connectMs: timeoutMs, totalMs: timeoutMs, isProbe: true });
      return status === 200;
    } catch {
      // If the node's host has vanished, each idle connection would cost another timeout after its replacement is up.
      for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
      return false;
    }
  }
}

function parseAddress(address: string, hasTLS: boolean): URL {
  const scheme = hasTLS ? 'https' : 'http';
  const text = address.includes('://') ? address : `${scheme}://${address}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !['http:', 'https:'].includes(url.protocol) || url.username || url.password || url.search || url.hash) {
    // The address is left out of the message because it may hold a password.
    throw new TypeError('addresses: expected HOST:PORT, or an http or https URL without credentials or a query');
  }
  if (hasTLS && url.protocol === 'http:') {
    throw new TypeError('addresses: an http URL is not encrypted although tls is set; write https, or leave out tls');
  }
  return url;
}
