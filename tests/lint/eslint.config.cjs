// The rules of eslint. check.sh sets NODE_PATH, so that `require` finds the packages below build/.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  {
    files: ['**/?*'],  // lint.py chooses the files, also scripts without an extension
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      ...js.configs.recommended.rules,
      'array-callback-return': 'error',
      eqeqeq: ['error', 'smart'],
      'no-eval': 'error',
      'no-implied-eval': 'error',
      'no-throw-literal': 'error',
      'no-var': 'error',
      'prefer-const': 'error',
    },
  },
  { ignores: ['libdht/server/src/ui/**'], languageOptions: { globals: globals.node } },
  // The tests of the page have functions that run in the browser.
  { files: ['libdht/server/src/ui/**', 'tests/ui/**'], languageOptions: { globals: globals.browser } },
];
