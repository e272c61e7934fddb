// Copies the browser libraries from node_modules to static/lib, unmodified and with their
// licenses. With --check it changes nothing, and fails if static/lib differs.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const lib = join(root, 'static/lib');

// The first file of each package is its module.
const packages = {
  htm: ['dist/htm.mjs', 'LICENSE'],
  preact: ['dist/preact.mjs', 'LICENSE'],
  uplot: ['dist/uPlot.esm.js', 'dist/uPlot.min.css', 'LICENSE'],
};

/** @param {string} dir */
const manifest = (dir) => JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'));

/** @type {Map<string, Buffer>} */
const wanted = new Map();
for (const [name, files] of Object.entries(packages)) {
  const installed = join(root, 'node_modules', name);
  const { version } = manifest(installed);
  if (version !== manifest(root).devDependencies[name]) {
    throw new Error(`${name} ${version} is installed, but package.json pins another version: run npm ci`);
  }
  for (const file of files) {
    wanted.set(join(lib, name, basename(file)), readFileSync(join(installed, file)));
  }
  wanted.set(join(lib, name, 'VERSION'), Buffer.from(`${version}\n`));
  // This gives the copy the package's types, and keeps the type checker out of it.
  const declaration = basename(files[0]).replace(/\.(m?)js$/, '.d.$1ts');
  const exported = name === 'preact' ? '*' : '{ default }';
  wanted.set(join(lib, name, declaration), Buffer.from(`export ${exported} from '${name}';\n`));
}

if (process.argv.includes('--check')) {
  const present = readdirSync(lib, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  for (const file of new Set([...present, ...wanted.keys()])) {
    if (!existsSync(file) || !wanted.get(file)?.equals(readFileSync(file))) {
      console.error(`${file} differs from the pinned package: run npm run vendor`);
      process.exitCode = 1;
    }
  }
} else {
  rmSync(lib, { recursive: true, force: true });
  for (const [file, content] of wanted) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  }
}
