// Writes the package as ES modules to dist/esm, because a bundle in that format cannot `require` Node.js's own modules.
// Only bundlers know the export condition "module". They use it for both import and require, so no process gets two copies.
import { readdirSync, readFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import ts from 'typescript';

/** @type {(name: string, text: string) => void} */
function write(name, text) {
  const file = join('dist/esm', name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

const compilerOptions = { module: ts.ModuleKind.ES2022, target: ts.ScriptTarget.ES2024 };
const sources = readdirSync('src', { recursive: true }).filter((name) => name.endsWith('.ts'));
for (const name of sources) {
  const { outputText } = ts.transpileModule(readFileSync(join('src', name), 'utf8'), { compilerOptions });
  write(name.replace(/\.ts$/, '.js'), outputText);
}
write('package.json', '{ "type": "module" }\n');
// Node.js offers the exports of a CommonJS package as its default export too.
write('bundled.js', "export * from './index.js';\nexport * as default from './index.js';\n");
