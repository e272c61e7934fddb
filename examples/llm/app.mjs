// Streams completions, and charges each team's budget. See docs/guides/llm-budgets.md.
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';

import express from 'express';
import { admissionOf, Client, expressMiddleware } from 'murmurate';

const MAX_TOKENS = 1000;
const client = new Client({ addresses: '127.0.0.1:7380', failureMode: 'deny' });
/** @type {express.RequestHandler} */
const limit = expressMiddleware({
  client,
  attributes: (req) => ({ team: req.get('X-Team'), model: String(req.query.model ?? '') }),
  charge: (req) => ({ costs: { input_tokens: Math.floor((req.body?.length ?? 0) / 4), output_tokens: MAX_TOKENS } }),
  settle: true,
});

/** @type {(req: express.Request, res: express.Response) => Promise<unknown>} */
async function chat(req, res) {
  /** @type {(input: number, output: number) => void} */
  const report = (input_tokens, output_tokens) => admissionOf(req).report({ costs: { input_tokens, output_tokens } });
  const lines = await complete(req.query.model, req.body);
  if (!lines) {
    report(0, 0);
    return res.sendStatus(502);
  }
  res.type('text/event-stream');
  for await (const line of lines) {
    const usage = line.startsWith('data: {') && JSON.parse(line.slice(6)).usage;
    if (usage) report(usage.prompt_tokens, usage.completion_tokens);
    res.write(`${line}\n`);
  }
  return res.end();
}

const app = express();
app.post('/chat', express.text({ type: '*/*' }), limit, (req, res) => admissionOf(req).waitUntil(chat(req, res)));
const server = app.listen(8080, '127.0.0.1', () => console.log('serving on 127.0.0.1:8080'));
process.once('SIGTERM', () => server.close()); // exits once streams and settlements have ended

/**
 * Starts a completion and returns the lines of its stream, or undefined if that fails.
 * @type {(model: unknown, content: string) => Promise<AsyncIterable<string> | undefined>}
 */
async function complete(model, content) {
  const response = await fetch('http://127.0.0.1:9000/v1/chat/completions', {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({
      model,
      messages: [{ role: 'user', content }],
      max_completion_tokens: MAX_TOKENS,
      stream: true,
      stream_options: { include_usage: true },
    }),
  }).catch(console.error);
  if (response?.ok && response.body) return createInterface({ input: Readable.fromWeb(response.body) });
  await response?.body?.cancel();
  return undefined;
}
