// One instance of an Express API. The arguments are the name of a version of express-rate-limit,
// and the addresses of nodes.
import express from 'express';
import { Client, MurmurateStore } from 'murmurate';

const [library, ...addresses] = process.argv.slice(2);
const { rateLimit } = await import(library);
const client = new Client({ addresses, timeoutMs: 30_000 });
const limiter = (prefix, options) =>
  rateLimit({
    windowMs: 3_600_000,
    standardHeaders: 'draft-7',
    keyGenerator: (request) => request.query.key,
    store: new MurmurateStore({ client, prefix, application: 'shop' }),
    ...options,
  });

const app = express();
const login = limiter('login', { limit: 3, skipSuccessfulRequests: true });
app.use('/api', limiter(undefined, { limit: 100 }));
app.use('/stacked', limiter(undefined, { limit: 5 }), limiter(undefined, { limit: 2 }));
app.use('/plans', limiter('plans', { limit: async (request) => (request.query.plan === 'pro' ? 5 : 2) }));
app.use('/paid', limiter('paid', { limit: 2, skipFailedRequests: true }));
app.use('/login', login);
app.get('/count', async (request, response) => response.json((await login.getKey(request.query.key))?.totalHits ?? 0));
app.get('/unlock', async (request, response) => response.json(await login.resetKey(request.query.key)));
app.get('/unlock-later', (request, response) => {
  login.resetKey(request.query.key);
  response.end();
});
app.use((request, response) => response.sendStatus(Number(request.query.status ?? 200)));

const server = app.listen(0, '127.0.0.1', () => console.log(`ready ${server.address().port}`));
