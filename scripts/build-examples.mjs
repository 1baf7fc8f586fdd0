// Compiles the examples for Node into `build`, and copies their other files. Type checking happens elsewhere, because
// some of them import packages that only `npm run test:e2e` installs.
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';

/** The demos and the integrations have their own packages and builds. */
const NOT_COPIED = /\.ts$|tsconfig|^examples[\\/](demos|integrations)$/;

rmSync('build/examples', { recursive: true, force: true });
cpSync('examples', 'build/examples', { recursive: true, filter: (file) => !NOT_COPIED.test(file) });
const tsc = ['node_modules/@typescript/native/bin/tsc', '--project', 'examples', '--noCheck'];
execFileSync(process.execPath, tsc, { stdio: 'inherit' });
