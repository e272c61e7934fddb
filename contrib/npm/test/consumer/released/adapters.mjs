// Prints the counters of the adapters that app.mjs leaves out, and of mounts with parameters.
// adapters.txt is its output with the released package, so neither file may change.
import { once } from 'node:events';
import { createServer, request } from 'node:http';

import { getRequestListener } from '@hono/node-server';
import Router from '@koa/router';
import express5 from 'express';
import express4 from 'express-4';
import { Hono } from 'hono';
import Koa from 'koa';
import { expressMiddleware, limitUpgrades, MurmurateStore, startNode } from 'murmurate';
import { honoMiddleware } from 'murmurate/hono';
import { koaMiddleware } from 'murmurate/koa';

const node = await startNode();
const options = { limit: '9/h' };

async function show(name, server, paths, headers = {}) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  for (const path of paths) {
    const [response] = await once(request({ host: '127.0.0.1', port: server.address().port, path, headers }).end(), 'response');
    console.log(name, path, response.resume().headers['ratelimit-policy']);
  }
  server.close();
}

const router = new Router({ prefix: '/v1' }).use(koaMiddleware(options));
router.get('/a', koaMiddleware(options)).get('/b', koaMiddleware({ limit: () => '9/h' }));
await show('koa', createServer(new Koa().use(koaMiddleware(options)).use(router.routes()).callback()), ['/v1/a', '/v1/b']);

const hono = new Hono().use(honoMiddleware(options)).route('/v1', new Hono().get('/:id', honoMiddleware(options)));
await show('hono', createServer(getRequestListener(hono.fetch)), ['/v1/a']);

for (const [name, express] of Object.entries({ express5, express4 })) {
  const tied = express.Router().get('/', expressMiddleware(options), expressMiddleware(options));
  await show(name, createServer(express().use('/t/:tenant', tied)), ['/t/a']);
}

const plain = expressMiddleware(options);
await show('node:http', createServer((req, res) => plain(req, res, () => res.end())), ['/']);

const server = createServer().on('upgrade', (req, socket) => socket.destroy());
limitUpgrades(server, { limit: '0/h' });
await show('upgrades', server, ['/'], { connection: 'upgrade', upgrade: 'websocket' });

const store = new MurmurateStore({ client: node.client });
store.init({ windowMs: 60_000, limit: 100 });
console.log('store', store.id('ann'));
await node.close();
