// Where the nodes are for a client or middleware that was given no address.
import { readFileSync } from 'node:fs';

import { MurmurateError } from './errors.js';
import { variable } from './variable.js';

const DEFAULT_ADDRESS = '127.0.0.1:7380';

/** Returns the value of MURMURATE_SERVER, or "". */
export function serverVariable(): string {
  return variable('MURMURATE_SERVER') ?? '';
}

/** Calls `connect` with the environment's addresses, and with its token unless one is given. */
export function connectByEnvironment<T>(given: string | undefined, connect: (addresses: string, token: string | undefined) => T): T {
  const token = given ?? readToken();
  try {
    return connect(serverVariable() || DEFAULT_ADDRESS, token);
  } catch (cause) {
    throw new MurmurateError(`check MURMURATE_SERVER and MURMURATE_TOKEN_FILE: ${(cause as Error).message}`, { cause });
  }
}

function readToken(): string | undefined {
  const file = variable('MURMURATE_TOKEN_FILE');
  if (!file) return undefined;
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new MurmurateError(`MURMURATE_TOKEN_FILE: cannot read the token: ${(cause as Error).message}`, { cause });
  }
}
