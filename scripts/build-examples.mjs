// Compiles the examples and the programs of the pages into `build`, and copies the other files beside them.
// Their types are checked elsewhere: some import packages that only `npm run test:e2e` installs.
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';

for (const folder of ['examples', 'docs/snippets']) {
  rmSync(join('build', folder), { recursive: true, force: true });
  cpSync(folder, join('build', folder), {
    recursive: true,
    filter: (file) => !/\.ts$|tsconfig|node_modules|^examples.integrations/.test(file),
  });
  const tsc = ['node_modules/@typescript/native/bin/tsc', '--project', folder, '--noCheck'];
  execFileSync(process.execPath, tsc, { stdio: 'inherit' });
}
