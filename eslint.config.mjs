import { createRequire } from 'node:module';

const load = createRequire(new URL('build/linters/npm/', import.meta.url)); // tests/lint/tools.py installs them there.
const globals = load('globals');

export default [
  load('@eslint/js').configs.recommended,
  { languageOptions: { globals: globals.browser } },
  { files: ['**/*.mjs', 'tests/**'], languageOptions: { globals: globals.node } },
];
