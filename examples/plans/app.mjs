// An API with a free and a paid plan. See docs/guides/api-plans.md.
import express from 'express';
import { Client, expressMiddleware } from 'murmurate';

const accounts = new Map([
  ['key-1', { customer: 'acme', plan: 'free', billing_day: 1 }],
  ['key-2', { customer: 'globex', plan: 'pro', billing_day: 15, credits_bought: 2 }],
]);
/** @param {express.Request} req */
const account = (req) => accounts.get(req.get('X-Api-Key') ?? '');
const client = new Client({ addresses: '127.0.0.1:7380', retryChecks: true });

const app = express();
app.use((req, res, next) => (account(req) ? next() : res.sendStatus(401)));
app.use(expressMiddleware({ client, attributes: account }));
app.get('/v1/:resource', (req, res) => res.send('ok\n'));
app.listen(8080, '127.0.0.1', () => console.log('serving on 127.0.0.1:8080'));
