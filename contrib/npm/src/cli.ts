#!/usr/bin/env node
// The package's `murmurate` command. It runs the program as a child, passes signals to it, and exits as it does.
import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import { delimiter } from 'node:path';
import { findDaemon, launchedVariable, pathsIn } from './daemon.js';

const parentPollMs = 200;

function launch(program: string): void {
  const daemon = spawn(program, process.argv.slice(2), {
    stdio: 'inherit',
    env: {
      ...process.env,
      MURMURATE_BINARY: undefined, // it may name this very command
      [launchedVariable]: [...pathsIn(launchedVariable), program].join(delimiter),
    },
  });
  daemon.on('error', fail);
  if (daemon.pid === undefined) return; // the error event follows

  if (process.platform === 'win32') {
    // The console sends Ctrl-C to the daemon too. Wait for it, because Windows kills it when we exit.
    process.on('SIGINT', () => undefined);
    process.on('SIGBREAK', () => undefined);
  } else {
    forwardSignals(daemon);
    stopIfKilled(daemon);
  }
  daemon.on('exit', exitAsDaemon);
}

function forwardSignals(daemon: ChildProcess): void {
  // Ctrl-C also reaches the daemon directly. The daemon counts signals that arrive together as one.
  let stopping = false;
  const stop = (signal: NodeJS.Signals): void => {
    stopping = true;
    daemon.kill(signal);
  };
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);
  process.on('SIGHUP', () => daemon.kill('SIGHUP'));
  process.on('SIGQUIT', () => daemon.kill('SIGQUIT'));

  // npm runs us through a shell, and sends SIGTERM only to that. Debian's shell dies without passing it on.
  if (isForegroundOfNpm()) {
    const shell = process.ppid;
    setInterval(() => {
      const shellHasDied = process.ppid !== shell;
      if (shellHasDied && !stopping) stop('SIGTERM');
    }, parentPollMs).unref();
  }
}

/** Reports whether npx or an npm script waits for this command. `murmurate serve &` is meant to outlive its shell. */
function isForegroundOfNpm(): boolean {
  const script = process.env.npm_lifecycle_script ?? '';
  return /^["']?murmurate\b/.test(script) && !script.includes('&');
}

/** SIGKILL cannot be forwarded. A shell waits for the end of a pipe that we hold, and then stops the daemon. */
function stopIfKilled(daemon: ChildProcess): void {
  const watcher = spawn('/bin/sh', ['-c', 'read -r line; kill "$0"', String(daemon.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true, // out of reach of Ctrl-C
  });
  watcher.on('error', () => undefined); // an image without a shell must still run the daemon
  daemon.on('exit', () => watcher.kill('SIGKILL'));
}

function exitAsDaemon(code: number | null, signal: NodeJS.Signals | null): void {
  if (signal === null) {
    process.exitCode = code ?? 1;
    return;
  }
  // The code is for signals that do not end Node.js, such as SIGPIPE.
  process.exitCode = 128 + constants.signals[signal];
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

function fail(error: unknown): void {
  console.error(`murmurate: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}

try {
  launch(findDaemon());
} catch (error) {
  fail(error);
}
