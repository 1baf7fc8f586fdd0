// The script `prepare`. It builds a new checkout: after `npm ci` in a clone, and for an installation from a git URL.
import { existsSync, readFileSync } from 'node:fs';

const ENTRY = 'dist/node/index.js';
const isBuilt = existsSync(ENTRY) && !readFileSync(ENTRY, 'utf8').startsWith('// A placeholder');

// npm also runs this when it packs or links the package, while tests may be reading the build.
if (!isBuilt) {
  // For a git URL, npm installs the development dependencies even with `--omit=dev`.
  if (existsSync('node_modules/rolldown')) await import('./build.mjs');
  else console.error('Rearguard was not built, because its development dependencies are not installed.');
}
