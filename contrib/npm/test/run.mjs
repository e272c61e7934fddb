// Packs the package, installs it in a temporary project and runs test/consumer there.
// E2E_PROGRAM names the murmurate binary; without it, Go builds one. Arguments go to node --test.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const source = join(import.meta.dirname, '..');
const project = mkdtempSync(join(tmpdir(), 'murmurate-npm-'));
const env = { E2E_PROGRAM: join(project, 'murmurate'), ...process.env };
env.MURMURATE_BINARY = env.E2E_PROGRAM;
// Next.js is too large for everyone who builds the package, so it is installed apart.
env.NEXT_PROJECT = join(source, 'test/next');
const run = (cwd, command, ...args) => execFileSync(command, args, { cwd, env, stdio: 'inherit' });

try {
  if (!process.env.E2E_PROGRAM) run(source, 'go', 'build', '-o', env.E2E_PROGRAM, '../../cmd/murmurate');
  run(source, 'npm', 'pack', '--loglevel=error', '--pack-destination', project);

  // With the package's lock file, the project gets locked versions from npm's cache.
  const { name, version, devDependencies, overrides } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const dependencies = Object.fromEntries(Object.entries(devDependencies).filter(([tool]) => !/eslint|yarn/.test(tool)));
  writeFileSync(join(project, 'package.json'), JSON.stringify({ name: 'consumer', private: true, dependencies, overrides }));
  cpSync(join(source, 'package-lock.json'), join(project, 'package-lock.json'));
  cpSync(join(source, 'test/consumer'), project, { recursive: true });
  cpSync(join(source, '../../httpapi/testdata/middleware.json'), join(project, 'middleware.json'));
  cpSync(join(source, '../../policy/routelimit/testdata/rates.json'), join(project, 'rates.json'));
  cpSync(join(source, '../../httpapi/response/testdata/tighter.json'), join(project, 'tighter.json'));
  run(
    project,
    'npm',
    'install',
    '--prefer-offline',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    `./${name}-${version}.tgz`,
  );

  run(project, process.execPath, '--test', '--test-concurrency=1', '--test-reporter=spec', ...process.argv.slice(2));
} finally {
  rmSync(project, { recursive: true, force: true });
}
