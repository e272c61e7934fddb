// Prints the statuses and the counters of limits in each kind of place.
// app.txt is its output with the released package, so neither file may change.
import { once } from 'node:events';

import express5 from 'express';
import express4 from 'express-4';
import fastify from 'fastify';
import { expressMiddleware, fastifyHook, fetchHandler, startNode } from 'murmurate';

const node = await startNode();
const options = { limit: '1/h' };

async function show(label, request) {
  await node.reset();
  const first = await request();
  const second = await request();
  console.log(label, first.status, second.status, first.headers.get('ratelimit-policy'));
}

async function showServer(name, server, paths) {
  for (const path of paths) await show(`${name} ${path}`, () => fetch(`http://127.0.0.1:${server.address().port}${path}`));
  server.close();
}

for (const [name, express] of Object.entries({ express5, express4 })) {
  const limited = expressMiddleware(options);
  const wrap = (inner) => (req, res, next) => inner(req, res, next);
  const router = express.Router().get('/:id', limited);
  const app = express().get('/route', limited).use('/use', limited).use('/v1', router).use('/v2', router);
  app.use('/app', express().use(limited).get('/', limited));
  app.use('/hidden', wrap(expressMiddleware(options))).get('/called', wrap(expressMiddleware({ limit: '1/day', key: () => name })));
  const server = app.use((req, res) => res.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  await showServer(name, server, ['/route', '/use/a', '/v1/a', '/v2/a', '/app', '/hidden', '/called']);
}

const ok = async () => 'ok';
const hook = fastifyHook(options);
const hidden = fastifyHook(options);
const app = fastify().addHook('preHandler', hook).addHook('onRequest', fastifyHook(options));
app.get('/route', { onRequest: [fastifyHook(options), fastifyHook(options)] }, ok);
app.get('/called', { onRequest: (request, reply, done) => hidden(request, reply, done) }, ok);
app.register(async (scope) => void scope.addHook('onRequest', hook).get('/', ok), { prefix: '/plugin' });
await app.listen({ port: 0, host: '127.0.0.1' });
await showServer('fastify', app.server, ['/route', '/called', '/plugin']);

const handler = fetchHandler(() => new Response(), { ...options, key: () => 'ann' });
await show('fetch', () => handler(new Request('http://app.test/')));
await node.close();
