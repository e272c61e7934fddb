// Sends a prompt with the OpenAI and Anthropic SDKs, and charges a team's budget for each call.
// See docs/guides/llm-budgets.md.
import Anthropic from '@anthropic-ai/sdk';
import { Client } from 'murmurate';
import OpenAI from 'openai';

const MAX_TOKENS = 1000;
const SYSTEM = 'Repeat what the user says, and do not add anything.';
const [team = 'search', prompt = 'one two three four'] = process.argv.slice(2);

const limits = new Client({ addresses: '127.0.0.1:7380', failureMode: 'throw', retryChecks: true });
const openai = new OpenAI({ baseURL: 'http://127.0.0.1:9000/v1', apiKey: 'unused' });
const anthropic = new Anthropic({ baseURL: 'http://127.0.0.1:9000', apiKey: 'unused' });

/** @type {(model: string, call: () => Promise<{ model: string, usage?: object | null }>) => Promise<void>} */
async function withinBudget(model, call) {
  const costs = { input_tokens: 2000, output_tokens: MAX_TOKENS };
  const { allowed, receipt } = await limits.check({ policy: 'llm', attributes: { team, model }, costs, receipt: true });
  if (!allowed) throw new Error('the budget does not allow this call');

  const response = await call().catch(async (error) => {
    const refused = error.status !== undefined;
    if (refused && receipt) await limits.settle({ receipt, cost: 0 });
    throw error;
  });
  if (!receipt) return; // no limit applies to this team
  const settled = await limits.settle({ receipt, usage: response.usage, model: response.model });
  console.log(response.model, settled.limits[0]?.money?.charged);
}

/** @type {(text: string) => boolean} */
const show = (text) => process.stdout.write(text);

/** @satisfies {OpenAI.ChatCompletionCreateParams} */
const chat = {
  model: 'large',
  max_completion_tokens: MAX_TOKENS,
  messages: [
    { role: 'system', content: SYSTEM },
    { role: 'user', content: prompt },
  ],
};
/** @satisfies {OpenAI.Responses.ResponseCreateParams} */
const task = {
  model: 'auto',
  max_output_tokens: MAX_TOKENS,
  reasoning: { effort: 'low' },
  instructions: SYSTEM,
  input: prompt,
};
/** @satisfies {Anthropic.MessageCreateParams} */
const message = {
  model: 'large',
  max_tokens: MAX_TOKENS,
  system: [{ type: 'text', text: SYSTEM, cache_control: { type: 'ephemeral' } }],
  messages: [{ role: 'user', content: prompt }],
};

await withinBudget(chat.model, () => openai.chat.completions.create(chat));
await withinBudget(task.model, () => openai.responses.create(task));
await withinBudget(message.model, () => anthropic.messages.create(message));

await withinBudget(chat.model, () => {
  const stream = openai.chat.completions.stream({ ...chat, stream_options: { include_usage: true } });
  return stream.on('content', show).finalChatCompletion();
});
await withinBudget(task.model, () => {
  const stream = openai.responses.stream(task);
  return stream.on('response.output_text.delta', ({ delta }) => show(delta)).finalResponse();
});
await withinBudget(message.model, () => anthropic.messages.stream(message).on('text', show).finalMessage());
