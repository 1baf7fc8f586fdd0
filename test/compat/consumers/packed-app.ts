import { cpSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/programs.js';
import { RUNTIMES } from '../../support/runtimes.mjs';
import { run } from './build-app.js';

export const EXAMPLES: string = join(ROOT, 'examples/integrations/packagers');

/** Returns the executable of a runtime, such as `Bun`. */
export function programOf(name: string): string {
  const [program] = RUNTIMES.find((runtime) => runtime.name === name)?.command ?? [];
  if (!program) throw new Error(`${name} is not among the runtimes`);
  return program;
}

export const runInShell = (command: string, cwd: string): Promise<string> => run('sh', ['-ec', command], cwd);

/** Prepares an example for building in a new folder of a project where the package is installed. Returns the folder. */
export function copyExample(home: string, example: string): string {
  const app = mkdtempSync(join(home, `${example}-`));
  cpSync(join(ROOT, 'examples/integrations/bundlers/node'), join(app, 'node'), { recursive: true });
  cpSync(join(EXAMPLES, example), app, { recursive: true });
  return app;
}

/** Creates a project that depends on the package, without installing it. Returns its folder. */
export function makeProject(home: string, folder: string): string {
  const tarball = readdirSync(home).find((file) => file.endsWith('.tgz')) as string;
  const dependencies = { rearguard: `file:${join(home, tarball)}`, rxjs: '~7.8.1' };
  mkdirSync(folder);
  cpSync(join(ROOT, 'examples/integrations/bundlers/node'), folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, type: 'module', dependencies }));
  writeFileSync(join(folder, 'yarn.lock'), '');
  return folder;
}
