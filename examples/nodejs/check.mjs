// Asks a Murmurate node before each piece of work, and waits when it is denied.
// Needs Node.js 26 or later and nothing else. contrib/npm has a full client.
//
//   go run ./cmd/murmurate serve
//   node examples/nodejs/check.mjs http://127.0.0.1:7380 12
//
// Set MURMURATE_TOKEN if the node needs a token.
import { setTimeout as sleep } from 'node:timers/promises';

/** @typedef {{ allowed: boolean, remaining: number, retry_after_ms: number, source: string }} Decision */

const [server = 'http://127.0.0.1:7380', calls = '12'] = process.argv.slice(2);
if (!/^https?:\/\//.test(server)) throw new Error('server: expected a URL such as http://127.0.0.1:7380');
const token = process.env.MURMURATE_TOKEN;

// An inline limit: 10 calls at once, then 1 a second. Send "policy" instead of
// "limit" to use a policy from the node's configuration.
const limit = { name: 'nodejs', algorithm: 'token_bucket', rate: '1/s', burst: 10 };

/** The check is wrong or can never pass, so waiting does not help. */
class RefusedError extends Error {}

/**
 * Returns the node's decision. A denial is a result, not an error.
 * @param {string} key
 * @returns {Promise<Decision>}
 */
async function check(key) {
  const response = await fetch(new URL('/v1/check', server), {
    method: 'POST',
    headers: token ? { authorization: `Bearer ${token}` } : {},
    body: JSON.stringify({ key, limit }),
    signal: AbortSignal.timeout(2000),
  });
  // A denial is 429 by default, but a policy can choose another status.
  if (response.headers.get('content-type') === 'application/json') {
    return /** @type {Promise<Decision>} */ (response.json());
  }
  const message = `status ${response.status}: ${await response.text()}`;
  throw response.status < 500 ? new RefusedError(message) : new Error(message);
}

/**
 * Waits until the key may go on, and describes how it was admitted.
 * @param {string} key
 * @returns {Promise<string>}
 */
async function waitForTurn(key) {
  for (;;) {
    let decision;
    try {
      decision = await check(key);
    } catch (error) {
      if (error instanceof RefusedError) throw error;
      // Fail open. Do not repeat the check: it may have been charged.
      return `not limited, the node is unavailable (${error})`;
    }
    if (decision.allowed) return `allowed, ${decision.remaining} left (${decision.source})`;
    if (decision.retry_after_ms < 0) throw new RefusedError('the limit never admits this call');
    console.log(`denied, waiting ${decision.retry_after_ms} ms`);
    await sleep(Math.max(1, decision.retry_after_ms));
  }
}

for (let call = 1; call <= Number(calls); call++) {
  console.log(`call ${call}: ${await waitForTurn('nodejs-example')}`);
}
