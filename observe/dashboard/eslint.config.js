import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import globals from 'globals';

export default defineConfig(
  { ignores: ['static/lib'] },
  js.configs.recommended,
  { rules: { eqeqeq: ['error', 'always', { null: 'ignore' }], 'prefer-const': 'error' } },
  { files: ['static/**'], languageOptions: { globals: globals.browser } },
  // Tests and tools run in Node.js, and pass functions to the browser.
  { files: ['test/**', 'tools/**'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
);
