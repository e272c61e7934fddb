import Fastify from 'fastify';
import { fastifyHook } from 'murmurate';

const app = Fastify();
app.post('/fastify', { onRequest: fastifyHook({ limit: '5/min' }) }, async () => 'welcome');
await app.listen({ host: '127.0.0.1', port: 3000 });
