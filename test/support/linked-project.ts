import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryFolder } from './programs.js';

/** Creates a project that has Rearguard, RxJS and these files. */
export function projectWith(files: Record<string, string>): string {
  const home = temporaryFolder();
  mkdirSync(join(home, 'node_modules'));
  symlinkSync(ROOT, join(home, 'node_modules/rearguard'), 'junction');
  symlinkSync(join(ROOT, 'node_modules/rxjs'), join(home, 'node_modules/rxjs'), 'junction');
  writeFileSync(join(home, 'package.json'), '{ "type": "module" }');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(home, name), text);
  return home;
}
