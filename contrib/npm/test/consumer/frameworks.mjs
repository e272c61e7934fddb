// One application in each framework. Its handler gets the request and its body, and returns a string or an async iterable.
import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { Readable, pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';

import { getRequestListener } from '@hono/node-server';
import express from 'express';
import fastify from 'fastify';
import { expressMiddleware, fastifyHook, fetchHandler } from 'murmurate';

import { listen } from './harness.mjs';

export const header = (request, name) => request.headers.get?.(name) ?? request.headers[name];

/** `layers` holds the options of each middleware, outermost first. */
export const frameworks = {
  express(t, layers, handler) {
    const app = express().set('env', 'test');
    app.use(layers.map(expressMiddleware), express.text({ type: () => true, limit: '1mb' }), async (req, res) => {
      const result = await handler(req, req.body ?? '');
      if (typeof result === 'string') res.send(result);
      else pipeline(result, res, () => {});
    });
    return listen(t, app);
  },

  async fastify(t, layers, handler) {
    const app = fastify();
    for (const options of layers) app.addHook('onRequest', fastifyHook(options));
    app.removeAllContentTypeParsers();
    app.addContentTypeParser('*', { parseAs: 'string' }, async (_, body) => body);
    app.all('*', async (request) => {
      const result = await handler(request, request.body ?? '');
      return typeof result === 'string' ? result : Readable.from(result);
    });
    await app.ready();
    return listen(t, app.routing);
  },

  fetch(t, layers, handler) {
    const peer = (_, { incoming }) => incoming.socket.remoteAddress;
    const app = layers.reduceRight(
      (inner, options) => fetchHandler(inner, { ...options, peer }),
      async (request) => {
        const result = await handler(request, await request.text());
        return new Response(typeof result === 'string' ? result : ReadableStream.from(result));
      },
    );
    return listen(t, getRequestListener(app, { overrideGlobalObjects: false }));
  },
};

/** Starts a request with exactly these header lines. A body is chunked unless they give its length. */
export function open({ address }, { method = 'GET', target = '/', headers = [], body } = {}) {
  const request = httpRequest(`http://${address}`, {
    method,
    path: target,
    headers: ['Host', address, ...headers.flat()],
  });
  return request.on('error', () => {}).end(body && Buffer.from(body));
}

export async function send(app, request) {
  const [response] = await once(open(app, request), 'response');
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

/** Waits for the settlements and releases that have begun. */
export async function delivered(client) {
  while (client.background.size > 0) await Promise.all(client.background);
}

/** Returns a promise with a method that resolves it. */
export function latch() {
  let open;
  return Object.assign(new Promise((resolve) => (open = resolve)), { open });
}
