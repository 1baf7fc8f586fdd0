import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runProgram } from '../../support/launch.mjs';
import { ROOT } from '../../support/programs.js';
import { npmEnvironment } from './user-environment.js';

/** Creates a project with the packed package and additional packages installed. Returns its folder. */
export async function installPackage(name: string, ...more: readonly string[]): Promise<string> {
  const home = realpathSync(mkdtempSync(join(tmpdir(), `rearguard-${name}-`)));
  const npm = async (...args: string[]): Promise<string> =>
    (await runProgram('npm', args, { cwd: home, env: npmEnvironment() })).stdout;
  const tarball = await npm('pack', ROOT, '--ignore-scripts', '--silent');
  writeFileSync(join(home, 'package.json'), '{ "private": true, "type": "module" }');
  const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--ignore-scripts', '--no-package-lock'];
  await npm('install', ...quiet, `./${tarball.trim()}`, 'rxjs@~7.8.1', ...more);
  return home;
}

export const uninstallPackage = (home: string): void => rmSync(home, { recursive: true, force: true });
