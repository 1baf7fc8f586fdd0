// What the plugin writes into the output of Rollup, which unlike Rolldown keeps comments.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../support/programs.js';
import { installPackage, uninstallPackage } from '../package/install-package.js';
import { buildAlone, codeIn } from './build-app.js';

it("writes a worker's URL without the comment for Nitro, which would hide it from Vite's dev server", async () => {
  const home = await installPackage('rollup', 'unplugin@^3.8.0');
  onTestFinished(() => uninstallPackage(home));
  const built = await buildAlone(home, 'with-plugin/rollup', temporaryFolder());
  const bases = codeIn(join(built, 'page')).matchAll(/new URL\("\.\/[^"]*worker[^"]*", (.*?)\)\.href/g);
  expect(Array.from(bases, ([, base]) => base)).toEqual(['import.meta.url']);
});
