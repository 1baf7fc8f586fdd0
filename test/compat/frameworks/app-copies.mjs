// The example apps are copied into `build` and run there, because their tests edit and build them.
// A copy is as deep in the repository as its app, so that `file:../../../..` names rearguard for both.
import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const SOURCES = join(ROOT, 'examples/integrations/frameworks');
const COPIES = join(ROOT, 'build/integrations/frameworks');

export const APPS = readdirSync(SOURCES).filter((name) => !name.includes('.'));

/** Copies an app, keeping any packages that are installed in the copy. Returns its folder. */
export function copyApp(app) {
  const copy = join(COPIES, app);
  mkdirSync(copy, { recursive: true });
  for (const name of readdirSync(copy)) {
    if (name !== 'node_modules') rmSync(join(copy, name), { recursive: true, force: true });
  }
  cpSync(join(SOURCES, app), copy, {
    recursive: true,
    filter: (file) => basename(file) !== 'node_modules',
  });
  return copy;
}

/** Copies an app whose packages are installed, and adds the current build of Rearguard. */
export function prepareApp(app) {
  const copy = copyApp(app);
  const installed = join(copy, 'node_modules/rearguard');
  rmSync(join(installed, 'dist'), { recursive: true, force: true });
  for (const name of ['dist', 'package.json']) cpSync(join(ROOT, name), join(installed, name), { recursive: true });
  return copy;
}
