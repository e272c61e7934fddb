import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { clearTimeout, setTimeout } from 'node:timers';

import { findDaemon } from './daemon.js';
import { MurmurateError } from './errors.js';

const START_TIMEOUT_MS = 30_000;
const STOP_TIMEOUT_MS = 5000;
/** How much of the end of the log is kept, to explain an exit. */
const MAX_LOG_LENGTH = 8192;

/**
 * A process of `murmurate serve --private`. It exits when its stdin closes, which the operating
 * system sees to however this process ends.
 */
export class NodeProcess {
  readonly #program = findDaemon();
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<void>;
  #log = '';
  #isStopping = false;

  constructor(configFile: string | undefined) {
    const flags = configFile === undefined ? [] : ['--config', configFile];
    // Under Jest, process.env is a copy that spawn would not use by itself.
    this.#child = spawn(this.#program, ['serve', '--private', ...flags], { env: process.env, windowsHide: true });
    this.#ended = new Promise((resolve) => {
      this.#child.once('close', () => {
        resolve();
      });
    });
    this.#child.on('error', (error) => {
      this.#log += error.message;
    });
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#log = (this.#log + text).slice(-MAX_LOG_LENGTH);
    });
  }

  /** Waits for the node's URL. From then on, the node does not keep this process alive. */
  async ready(): Promise<string> {
    const child = this.#child;
    const timer = setTimeout(() => {
      this.#log += `it was not ready within ${START_TIMEOUT_MS / 1000} seconds`;
      child.kill('SIGKILL');
    }, START_TIMEOUT_MS);
    const url = await Promise.race([this.#readUrl(), this.#ended]);
    clearTimeout(timer);
    if (!url) throw new MurmurateError(`${this.#program} did not start: ${this.#explainExit()}`);

    child.unref();
    for (const pipe of this.#pipes()) pipe.unref();
    void this.#ended.then(() => {
      // Ctrl-C reaches the node too, which then exits with 0.
      const isExpected = this.#isStopping || child.exitCode === 0;
      if (!isExpected) console.error(`murmurate: the private node has ended: ${this.#explainExit()}`);
    });
    return url;
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#child.ref();
    for (const pipe of this.#pipes()) pipe.ref();
    this.#child.stdin.destroy();
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await this.#ended;
    clearTimeout(timer);
  }

  #readUrl(): Promise<string> {
    return new Promise((resolve) => {
      createInterface(this.#child.stdout).on('line', (line) => {
        if (line.startsWith('http://')) resolve(line);
      });
    });
  }

  #pipes(): Socket[] {
    const { stdin, stdout, stderr } = this.#child;
    return [stdin, stdout, stderr].filter((pipe) => pipe instanceof Socket);
  }

  #explainExit(): string {
    const { signalCode, exitCode } = this.#child;
    const cause = signalCode ?? `exit status ${String(exitCode)}`;
    return `${this.#log.trim()} (${cause})`.trimStart();
  }
}
