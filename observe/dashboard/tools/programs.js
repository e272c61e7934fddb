// Starts the programs that the tests and the screenshot need.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';

/** @param {string} name */
function onPath(name) {
  for (const dir of (process.env.PATH ?? '').split(delimiter)) {
    try {
      accessSync(join(dir, name), constants.X_OK);
      return join(dir, name);
    } catch {
      // Try the next directory.
    }
  }
  throw new Error(`${name} is not installed`);
}

export const launchChromium = () =>
  chromium.launch({
    executablePath: onPath('chromium'),
    args: [
      '--disable-gpu',
      '--disable-software-rasterizer',
      '--font-render-hinting=none',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });

/**
 * startMurmurate runs the binary in E2E_PROGRAM until it has printed a line that matches
 * `ready`, and returns its output up to there.
 * @param {string[]} args
 * @param {RegExp} ready
 */
export async function startMurmurate(args, ready) {
  const program = process.env.E2E_PROGRAM;
  if (!program) throw new Error('set E2E_PROGRAM to the path of a murmurate binary');
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const kill = () => child.kill('SIGKILL');
  process.once('exit', kill);
  const closed = once(child, 'close');
  let log = '';
  child.stderr.on('data', (data) => (log += data));

  let output = '';
  for await (const line of createInterface(child.stdout)) {
    output += `${line}\n`;
    if (ready.test(line)) {
      child.stdout.resume();
      return { output, stop: () => (kill(), closed) };
    }
  }
  await closed;
  throw new Error(`murmurate ${args[0]} ended:\n${output}${log}`);
}

/** startDemo returns the address of the dashboard that the demo prints. */
export async function startDemo() {
  const address = /http:\/\/\S+\/ui\//;
  const { output, stop } = await startMurmurate(['demo', '--http', '127.0.0.1:0'], address);
  return { url: address.exec(output)?.[0] ?? '', stop };
}
