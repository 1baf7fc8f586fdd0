// A web page with rearguard or Comlink. Each measurement runs in a new instance of Chromium.
import { execFileSync } from 'node:child_process';
import { findBrowser, withoutBrowser } from '../../test/support/browsers.mjs';
import { compare } from '../support/compare.mjs';
import { fail } from '../support/options.mjs';
import { LOADS } from './loads.mjs';

export function browser(args) {
  const executable = findBrowser('chromium') ?? fail(withoutBrowser('chromium'));
  const [runtime] = execFileSync(executable, ['--version'], { encoding: 'utf8', stdio: 'pipe' }).match(/^\D+\d+/);
  return compare(new URL('./child.mjs', import.meta.url), LOADS, args, { runtime, peer: 'comlink' });
}
