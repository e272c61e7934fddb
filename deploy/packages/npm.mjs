// Builds the npm packages. `murmurate` has the client, and an optional dependency for each platform,
// such as `@murmurate/linux-x64`, has the daemon. npm installs only the one whose `os` and `cpu` match.
import { execSync } from 'node:child_process';
import { chmodSync, copyFileSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const usage = `Usage: npm.mjs client OUT [GOOS/GOARCH]
       npm.mjs daemon OUT GOOS/GOARCH BINARY LICENSES`;

/** Node.js's names for Go's platforms. The Linux binaries are static, so they need no particular libc. */
const platforms = new Map([
  ['darwin/amd64', { os: 'darwin', cpu: 'x64' }],
  ['darwin/arm64', { os: 'darwin', cpu: 'arm64' }],
  ['linux/amd64', { os: 'linux', cpu: 'x64' }],
  ['linux/arm64', { os: 'linux', cpu: 'arm64' }],
  ['windows/amd64', { os: 'win32', cpu: 'x64' }],
  ['windows/arm64', { os: 'win32', cpu: 'arm64' }],
]);

const source = fileURLToPath(new URL('../../contrib/npm', import.meta.url));
const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));

/** @param {string} target GOOS/GOARCH */
function platformOf(target) {
  const platform = platforms.get(target);
  if (platform === undefined) {
    throw new Error(`there is no package for ${target}; choose one of ${[...platforms.keys()].join(', ')}`);
  }
  return { name: `@murmurate/${platform.os}-${platform.cpu}`, ...platform };
}

/**
 * The source's package.json cannot list the daemons: `npm ci` would look for a version that is not published yet.
 * @param {string} [target]
 */
function daemonDependencies(target) {
  if (!target) {
    const versions = [...platforms.keys()].map((each) => [platformOf(each).name, manifest.version]);
    return { optionalDependencies: Object.fromEntries(versions) };
  }
  // Yarn asks the registry for an optional dependency even if it is given the file. It does not ask for a peer.
  const { name } = platformOf(target);
  return {
    peerDependencies: { ...manifest.peerDependencies, [name]: manifest.version },
    peerDependenciesMeta: { ...manifest.peerDependenciesMeta, [name]: { optional: true } },
  };
}

/**
 * Writes the files of `murmurate` to stage, and returns its manifest.
 * @param {string} stage
 * @param {string} [target] the only platform, for packages that are installed from their files
 */
function stageClient(stage, target) {
  const daemons = daemonDependencies(target);

  if (!existsSync(join(source, 'node_modules'))) {
    execSync('npm ci --include=dev --ignore-scripts --no-audit --no-fund', { cwd: source, stdio: 'inherit' });
  }
  rmSync(join(source, 'dist'), { recursive: true, force: true }); // tsc keeps the output of deleted files
  execSync('npm run --silent build', { cwd: source, stdio: 'inherit' });
  for (const name of [...manifest.files, 'README.md']) {
    cpSync(join(source, name), join(stage, name), { recursive: true });
  }
  return { ...manifest, scripts: undefined, devDependencies: undefined, overrides: undefined, ...daemons };
}

/**
 * Writes the files of a platform's package to stage, and returns its manifest.
 * @param {string} stage
 * @param {string} target
 * @param {string} binary
 * @param {string} licenses
 */
function stageDaemon(stage, target, binary, licenses) {
  const { name, os, cpu } = platformOf(target);
  const program = join(stage, 'bin', os === 'win32' ? 'murmurate.exe' : 'murmurate');
  mkdirSync(join(stage, 'bin'));
  copyFileSync(binary, program);
  chmodSync(program, 0o755);
  copyFileSync(licenses, join(stage, 'THIRD_PARTY_LICENSES'));
  return {
    name,
    version: manifest.version,
    description: `The Murmurate daemon for ${os} on ${cpu}. Install the package murmurate, which depends on it.`,
    license: manifest.license,
    repository: manifest.repository,
    os: [os],
    cpu: [cpu],
    preferUnplugged: true, // Yarn would keep the program in a zip file, where it cannot run
    publishConfig: { access: 'public' },
  };
}

/**
 * Writes a package to the directory out.
 * @param {string} out
 * @param {(stage: string) => object} fill writes the files and returns the manifest
 */
function pack(out, fill) {
  const stage = mkdtempSync(join(tmpdir(), 'murmurate-npm-'));
  try {
    const staged = fill(stage);
    writeFileSync(join(stage, 'package.json'), `${JSON.stringify(staged, null, 2)}\n`);
    copyFileSync(join(source, 'LICENSE'), join(stage, 'LICENSE'));
    // In the environment, the path needs no quoting for the shell.
    const env = { ...process.env, npm_config_pack_destination: resolve(out) };
    execSync('npm pack --loglevel=error', { cwd: stage, env, stdio: 'inherit' });
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

/** @param {string} out */
function removeEarlierBuild(out) {
  const packages = readdirSync(out).filter((name) => /^murmurate-.*\.tgz$/.test(name));
  for (const name of packages) rmSync(join(out, name));
}

function main() {
  const [command, out, target, binary, licenses] = process.argv.slice(2);
  if (command === 'client' && out) {
    mkdirSync(out, { recursive: true });
    removeEarlierBuild(out);
    pack(out, (stage) => stageClient(stage, target));
  } else if (command === 'daemon' && out && target && binary && licenses) {
    pack(out, (stage) => stageDaemon(stage, target, binary, licenses));
  } else {
    throw new Error(`wrong arguments\n${usage}`);
  }
}

try {
  main();
} catch (error) {
  console.error(`deploy/packages/npm.mjs: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}
