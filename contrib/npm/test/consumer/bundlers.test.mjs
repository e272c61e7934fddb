// The README's fetch handler limits its callers after esbuild or Next.js has bundled it.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { build } from 'esbuild';

import { send } from './frameworks.mjs';
import { eventually, readmeExample, runNode, startCluster, writeFiles } from './harness.mjs';

const route = readmeExample('x-real-ip');

/** Installs the daemon as its package does. */
function installDaemon(project) {
  const directory = join(project, `node_modules/@murmurate/${process.platform}-${process.arch}`);
  cpSync(process.env.E2E_PROGRAM, join(directory, 'bin/murmurate'), { dereference: true });
  writeFileSync(join(directory, 'package.json'), '{}');
}

for (const [format, bundle] of Object.entries({ esm: 'bundle.mjs', cjs: 'bundle.cjs' })) {
  test(`a bundle of esbuild in the format ${format} starts the packaged daemon and limits`, async () => {
    const project = writeFiles({
      'route.mjs': route,
      'required.cjs': "exports.Client = require('murmurate').Client;",
      'main.mjs': `import murmurate, { startNode } from 'murmurate';
        import { Client } from './required.cjs';
        import { POST } from './route.mjs';
        if (Client !== murmurate.Client) throw new Error('the bundle has two copies of the package');
        startNode().then(async (node) => {
          const headers = { 'x-real-ip': '192.0.2.1' };
          for (let i = 0; i < 6; i++) console.log((await POST(new Request('http://app.test/', { headers }))).status);
          await node.close();
        });`,
    });
    installDaemon(project);
    const outfile = join(project, bundle);
    const entryPoints = [join(project, 'main.mjs')];
    const { warnings } = await build({ entryPoints, outfile, format, bundle: true, minify: true, platform: 'node' });
    assert.deepEqual(warnings, []);
    const output = await runNode([outfile], { MURMURATE_BINARY: undefined });
    assert.deepEqual(output, { stdout: '200\n200\n200\n200\n200\n429\n', stderr: '' });
  });
}

/** Copies the packages, because Turbopack follows no link that leaves the project. */
function createNextProject(t, files) {
  const project = mkdtempSync(join(tmpdir(), 'murmurate-next-'));
  t.after(() => rmSync(project, { recursive: true, force: true }));
  cpSync(process.env.NEXT_PROJECT, project, { recursive: true, filter: (file) => !file.endsWith('.map') });
  cpSync('node_modules/murmurate', join(project, 'node_modules/murmurate'), { recursive: true });
  installDaemon(project);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text);
  }
  return project;
}

const NEXT = 'node_modules/next/dist/bin/next';
const nextOptions = (cwd, variables) => ({ cwd, env: { ...process.env, NEXT_TELEMETRY_DISABLED: '1', NO_COLOR: '1', ...variables } });

async function startNext(t, project, variables) {
  const child = spawn(process.execPath, [NEXT, 'start', '--hostname', '127.0.0.1', '--port', '0'], nextOptions(project, variables));
  t.after(() => child.kill('SIGKILL'));
  let output = '';
  child.stderr.on('data', (chunk) => (output += chunk));
  child.stdout.on('data', (chunk) => (output += chunk));
  await eventually('Next.js to be ready', () => output.includes('Ready'));
  return { address: output.match(/127\.0\.0\.1:\d+/)[0], output: () => output };
}

const needsNext = process.env.CI === 'true' || existsSync(join(process.env.NEXT_PROJECT, NEXT));

test('two instances of a Next.js build share a counter for each route', { skip: !needsNext && 'run npm ci in test/next' }, async (t) => {
  const project = createNextProject(t, {
    'app/login/route.js': route,
    'app/users/[id]/route.js': route,
    'app/(shop)/named/route.js': readmeExample('app/login/route.js'),
  });
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [NEXT, 'build'], nextOptions(project));
  assert.doesNotMatch(stdout + stderr, /node_modules\/@?murmurate/, `the build warns of the package:\n${stdout}${stderr}`);

  const post = async (server, target, ip) => (await send(server, { method: 'POST', target, headers: [['x-real-ip', ip]] })).status;
  for (const application of [undefined, 'shop']) {
    await t.test(application ? 'with MURMURATE_APPLICATION' : 'without it', async (t) => {
      const [node] = await startCluster(t, 1);
      const variables = { MURMURATE_SERVER: `http://${node.address}`, MURMURATE_APPLICATION: application };
      const servers = await Promise.all([startNext(t, project, variables), startNext(t, project, variables)]);
      // The instances meet their routes in different orders.
      await post(servers[1], '/users/0', '192.0.2.2');
      for (const path of ['/login?', '/users/', '/named?']) {
        const statuses = [];
        for (let i = 0; i < 6; i++) statuses.push(await post(servers[i % 2], path + i, '192.0.2.1'));
        assert.deepEqual(statuses, [200, 200, 200, 200, 200, 429], path);
        assert.equal(await post(servers[0], `${path}0`, '192.0.2.2'), 200);
      }
      if (application) await eventually('the advice to give a name', () => servers[0].output().includes('has no route pattern'));
    });
  }
});
