// Fails if files in src import each other in a circle. Imports of types count too.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import ts from 'typescript';

const source = join(import.meta.dirname, '../src');

function importsOf(file) {
  const { importedFiles } = ts.preProcessFile(readFileSync(join(source, file), 'utf8'));
  const relative = importedFiles.map(({ fileName }) => fileName).filter((name) => name.startsWith('.'));
  return relative.map((name) => join(dirname(file), name.replace(/\.js$/, '.ts')));
}

/** The files from which no circle can be reached. */
const checked = new Set();

/** `importers` is the chain of imports that has led to `file`. */
function check(file, importers) {
  if (checked.has(file)) return;
  if (importers.includes(file)) {
    const circle = [...importers.slice(importers.indexOf(file)), file];
    throw new Error(`circular import: ${circle.join(' -> ')}; move what these files share to a file of its own`);
  }
  for (const imported of importsOf(file)) check(imported, [...importers, file]);
  checked.add(file);
}

const files = readdirSync(source, { recursive: true }).filter((name) => name.endsWith('.ts'));
for (const file of files) check(file, []);
