// The Express application of TestDeployOneLineLimits.
import express from 'express';
import { expressMiddleware } from 'murmurate';

const limit = process.env.RATE;

/** @type {(req: express.Request) => string} */
const key = (req) => String(req.query.user);

/** @type {express.RequestHandler} */
const welcome = (req, res) => res.send('welcome');

const app = express();
app.get('/by-address', expressMiddleware({ limit }), welcome);
app.get('/by-user', expressMiddleware({ limit, key }), welcome);
app.listen(Number(process.env.PORT), '127.0.0.1');
