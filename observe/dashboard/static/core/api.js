import { stored } from './storage.js';

// A hung node should show soon, but an action may have to wait for a disk or another node.
const timeoutMillis = { poll: 5000, action: 20_000 };

export const token = stored('sessionStorage', 'token');

export class ApiError extends Error {
  /**
   * @param {number} status The HTTP status, or 0 if there was no answer.
   * @param {string} message
   */
  constructor(status, message) {
    super(message);
    this.status = status;
    /** Repeating a refused request is useless until the token changes. */
    this.refused = status === 401 || status === 403;
  }
}

/**
 * call sends a GET, or a POST if there is a body. It returns the answer or throws an ApiError.
 * @param {string} path Relative to /ui/. It must not contain a key.
 * @param {object} [body]
 * @param {string} [credential]
 * @returns {Promise<any>}
 */
export async function call(path, body, credential = token.get()) {
  const isPoll = !body || path.startsWith('api/activity');
  const signal = AbortSignal.timeout(isPoll ? timeoutMillis.poll : timeoutMillis.action);
  return answerOf(await send(path, body, signal, credential));
}

/** @returns {never} */
function noAnswer() {
  throw new ApiError(0, 'The node did not answer.');
}

/**
 * send is the first half of call. It returns when the response begins, whatever its status.
 * @type {(path: string, body: object | undefined, signal: AbortSignal, credential?: string) => Promise<Response>}
 */
export function send(path, body, signal, credential = token.get()) {
  const headers = new Headers();
  // Not Authorization, which a proxy in front of the dashboard may use for its own sign-in.
  if (credential) headers.set('X-Murmurate-Token', credential);
  if (body) headers.set('Content-Type', 'application/json');

  // The origin has no user name or password, which fetch would refuse.
  return fetch(new URL(path, location.origin + location.pathname), {
    method: body ? 'POST' : 'GET',
    headers,
    body: body && JSON.stringify(body),
    cache: 'no-store',
    signal,
  }).catch(noAnswer);
}

/**
 * answerOf reads a response's JSON, or throws an ApiError.
 * @type {(response: Response) => Promise<any>}
 */
export async function answerOf(response) {
  const text = await response.text().catch(noAnswer);
  let answer;
  try {
    answer = text ? JSON.parse(text) : {};
  } catch {
    throw new ApiError(response.status, `The answer is not from a Murmurate node (HTTP ${response.status}).`);
  }
  // A denial is a decision, whatever its status.
  if (response.ok || typeof answer?.allowed === 'boolean') return answer;
  throw new ApiError(response.status, answer?.detail ?? `The request failed (HTTP ${response.status}).`);
}
