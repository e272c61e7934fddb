// A service that calls the node in its own pod, for the sidecar of docs/guides/fleet.md.
import { setTimeout } from 'node:timers/promises';
import express from 'express';
import { expressMiddleware } from 'murmurate';

const app = express();
app.set('trust proxy', '10.0.0.0/8');
app.get('/readyz', (req, res) => res.end());
// The windows last a year, so that no count expires during a test.
app.get('/small', expressMiddleware({ limit: '20/8760h' }), (req, res) => res.end());
app.get('/large', expressMiddleware({ limit: '1000000/8760h' }), (req, res) => res.end());
const server = app.listen(8080);

// Like many services, this one goes on serving its open connections for a moment, and so needs its node after SIGTERM.
process.on('SIGTERM', async () => {
  await setTimeout(2000);
  server.prependListener('request', (req, res) => res.setHeader('Connection', 'close'));
  await setTimeout(1000);
  server.close(() => process.exit());
});
