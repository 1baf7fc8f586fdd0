// Compiles the examples and documentation snippets into `build`, and copies their other files. Type checking happens
// elsewhere, because some of them import packages that only `npm run test:e2e` installs.
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';

for (const folder of ['examples', 'docs/assets/snippets']) {
  rmSync(join('build', folder), { recursive: true, force: true });
  cpSync(folder, join('build', folder), {
    recursive: true,
    // Without a package.json of their own, the programs find `rearguard` as the package that contains them.
    filter: (file) => !/\.ts$|tsconfig|node_modules|package(-lock)?\.json$/.test(file),
  });
  const tsc = ['node_modules/@typescript/native/bin/tsc', '--project', folder, '--noCheck'];
  execFileSync(process.execPath, tsc, { stdio: 'inherit' });
}
