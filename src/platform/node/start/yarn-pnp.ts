// With Yarn Plug'n'Play, packages stay in archives. Node reads them only with Yarn's hooks for `require` and `import`.
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { pathToFileURL } from 'node:url';
import { attempt } from '../attempt.js';
import { resolveInstalled } from '../loader/resolve-installed.js';
import type { Flag } from './flag-paths.js';

/** Returns the flags with which `yarn node` installs its hooks. There are none without Plug'n'Play. */
function pnpFlags(): [name: string, file: string][] {
  const runtime = process.versions.pnp && attempt(() => resolveInstalled('pnpapi', import.meta.url));
  if (!runtime) return [];
  const loader = new URL('.pnp.loader.mjs', pathToFileURL(runtime));
  const flags: [string, string][] = [['--require', runtime]];
  if (existsSync(loader)) flags.push(['--experimental-loader', loader.href]);
  return flags;
}

/** False in a Plug'n'Play project that has disabled `pnpEnableEsmLoader`, where only `require` finds packages. */
export const canImportPackages = (): boolean =>
  !process.versions.pnp || pnpFlags().some(([name]) => name === '--experimental-loader');

/**
 * Returns the flags of Yarn that are not among a worker's arguments. The options `env` and `execArgv` replace inherited
 * flags, and a CommonJS program may have been started with `node --require ./.pnp.cjs` alone.
 */
export const missingPnpFlags = (args: readonly string[]): Flag[] =>
  pnpFlags().filter(([, file]) => !args.some((arg) => arg.endsWith(basename(file))));
