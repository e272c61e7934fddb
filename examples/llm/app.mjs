// Passes the calls of the OpenAI and Anthropic SDKs to a provider, and charges each team's budget.
// See docs/guides/llm-budgets.md.
import { Readable } from 'node:stream';

import express from 'express';
import { admissionOf, Client, expressMiddleware } from 'murmurate';

const MAX_TOKENS = 1000;
const OPENAI_PATH = '/v1/chat/completions';
const ANTHROPIC_PATH = '/v1/messages';

const client = new Client({ addresses: '127.0.0.1:7380' });
const readBody = express.raw({ type: () => true, limit: '32mb', inflate: false });
/** @type {express.RequestHandler} */
const limit = expressMiddleware({
  client,
  policy: 'llm',
  attributes: (req) => ({ team: req.get('X-Team') }),
  charge: (req) => ({ costs: { input_tokens: req.body?.length ?? 0, output_tokens: MAX_TOKENS } }),
  settle: true,
});

const app = express();
for (const path of [OPENAI_PATH, ANTHROPIC_PATH]) {
  app.post(path, readBody, limit, (req, res) => admissionOf(req).waitUntil(chat(path, req, res)));
}

/** @type {(path: string, req: express.Request, res: express.Response) => Promise<void>} */
async function chat(path, req, res) {
  const admission = admissionOf(req);

  let response;
  try {
    response = await complete(path, restrict(path, req.body));
  } catch (error) {
    admission.report({ cost: 0 });
    throw error;
  }
  if (!response.ok) admission.report({ cost: 0 });
  await relay(res, response, admission);
}

app.use(sendError);
const server = app.listen(8080, '127.0.0.1', () => console.log('serving on 127.0.0.1:8080'));
process.once('SIGTERM', () => server.close()); // exits once streams and settlements have ended

/** @type {(status: number, message: string) => Error} */
function httpError(status, message) {
  return Object.assign(new Error(message), { status });
}

/**
 * Sends an error in the form that the SDKs show.
 * @type {express.ErrorRequestHandler}
 */
function sendError(error, _req, res, next) {
  if (res.headersSent || !error.status) return next(error);
  return res.status(error.status).json({ error: { message: error.message } });
}

/**
 * Returns the call to send to the provider: it reports its usage, and has at most MAX_TOKENS of output.
 * Unknown fields are refused, because some raise the price, such as n.
 * @type {(path: string, body: Buffer) => object}
 */
function restrict(path, body) {
  const asked = parseObject(String(body));
  if (!asked) throw httpError(400, 'the body must be a JSON object');
  /** @type {Record<string, unknown>} */
  const call = { stream: asked.stream === true };
  let output = MAX_TOKENS;
  for (const [name, value] of Object.entries(asked)) {
    if (['model', 'messages', 'system', 'temperature'].includes(name)) {
      call[name] = value;
    } else if (['max_tokens', 'max_completion_tokens'].includes(name)) {
      if (Number.isInteger(value) && value > 0) output = Math.min(output, value);
    } else if (!['stream', 'stream_options'].includes(name)) {
      throw httpError(400, `the field ${name.slice(0, 80)} is not supported`);
    }
  }
  if (path === ANTHROPIC_PATH) {
    call.max_tokens = output;
  } else {
    call.max_completion_tokens = output;
    if (call.stream) call.stream_options = { include_usage: true };
  }
  return call;
}

/**
 * Sends a call to the provider. Add your provider's key and other headers here.
 * @type {(path: string, call: object) => Promise<Response>}
 */
async function complete(path, call) {
  const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(call) };
  try {
    return await fetch(`http://127.0.0.1:9000${path}`, request);
  } catch {
    throw httpError(502, 'the provider did not answer');
  }
}

/**
 * Sends the provider's response to the caller, and reports the usage in it.
 * @type {(res: express.Response, response: Response, admission: import('murmurate').Admission) => Promise<void>}
 */
async function relay(res, response, admission) {
  const contentType = response.headers.get('Content-Type') ?? 'application/json';
  res.status(response.status).type(contentType);
  if (!contentType.startsWith('text/event-stream') || !response.body) {
    const body = await response.text();
    admission.report(usageOf(body));
    res.end(body);
    return;
  }
  let unfinished = '';
  for await (const chunk of Readable.fromWeb(response.body, { encoding: 'utf8' })) {
    const lines = (unfinished + chunk).split('\n');
    unfinished = lines.pop() ?? '';
    for (const line of lines) admission.report(usageOf(line));
    res.write(chunk);
  }
  res.end();
}

/**
 * Returns the usage and the model in a whole response or a line of a stream. Most lines have no usage.
 * @type {(data: string) => import('murmurate').Report}
 */
function usageOf(data) {
  const event = parseObject(data.replace(/^data:/, ''));
  if (event?.type === 'message_start') {
    // In Anthropic's first event the output has only begun. The estimate stays if the stream breaks.
    return { usage: event.message.usage, model: event.message.model, partial: true };
  }
  return { usage: event?.usage, model: event?.model };
}

/** @type {(text: string) => Record<string, any> | undefined} */
function parseObject(text) {
  try {
    return text.trimStart().startsWith('{') ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}
