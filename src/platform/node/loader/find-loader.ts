import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { ThreadOptions } from '../../platform-types.js';
import { attempt } from '../attempt.js';
import { warnOnce } from '../process-warnings.js';
import { detectTool } from '../typescript/detect-tool.js';
import type { LoadRequest } from './loader-mark.js';
import { resolveInstalled } from './resolve-installed.js';

/**
 * Returns the entry point of all workers. Undefined in a bundled program that is deployed without this package: there
 * the worker file is the entry point, and contains the worker runtime.
 */
export function findLoader(file: URL): URL | undefined {
  return canImportPackages() ? (loaderNear(import.meta.url) ?? loaderNear(file.href)) : undefined;
}

/** With `node --require ./.pnp.cjs` alone, only `require` can read the archives of Yarn Plug'n'Play. */
const canImportPackages = (): boolean =>
  !process.versions.pnp || `${process.execArgv} ${process.env.NODE_OPTIONS}`.includes('.pnp.loader.mjs');

const loaderNear = (module: string): URL | undefined =>
  attempt(() => {
    const loader = new URL('dist/node/loader.js', pathToFileURL(resolveInstalled('rearguard/package.json', module)));
    return existsSync(loader) ? loader : undefined;
  });

/** Returns the `LoadRequest` for a file, as JSON. */
export function loadRequest(file: URL, { worker, execArgv }: ThreadOptions): string {
  const request: LoadRequest = { file: file.href, isScheduler: worker === undefined, tool: detectTool(file, execArgv) };
  return JSON.stringify(request);
}

/** Warns, once for each file, that the loader has found no solver in it so far. */
export function warnOfUnknownKind(file: string): void {
  const message = (): string =>
    `the worker file ${file.slice(0, 200)} has loaded, but it exports no function and has called neither exposeSolver nor expose. ` +
    'It has something pending, such as a timer or a listener, so the pool waits for such a call until startTimeout';
  warnOnce('REARGUARD_NO_SOLVER', message, file);
}
