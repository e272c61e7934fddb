import assert from 'node:assert/strict';
import express from 'express';
import { expressMiddleware, startNode } from 'murmurate';

const app = express();
app.get('/', expressMiddleware({ limit: '1/h' }), (req, res) => res.end());
app.listen(3000);
const status = async () => (await fetch('http://127.0.0.1:3000')).status;

const node = await startNode();
assert.equal(await status(), 200);
assert.equal(await status(), 429);
await node.reset();
assert.equal(await status(), 200);
process.exit(); // without close(): the node must end with its parent
