import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { ThreadOptions } from '../../platform-types.js';
import type { NoSolverReason } from '../../thread-notices.js';
import { attempt } from '../attempt.js';
import { warnOnce } from '../process-warnings.js';
import { canImportPackages } from '../start/yarn-pnp.js';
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

const WARNINGS: Record<NoSolverReason, string> = {
  'no-exports':
    'has loaded, but it exports no function and has called neither exposeSolver nor expose. ' +
    'It has something pending, such as a timer or a listener, so the pool waits for such a call until startTimeout',
  timeout:
    'imports rearguard/worker or threads.js, so the pool waited for a call of exposeSolver or expose. ' +
    'None came, and it now uses the exports. To avoid the delay, make that call at the top level, after an await if necessary',
  'main-guard':
    'has called neither exposeSolver nor expose, so the pool uses its exports. ' +
    'The file is not the main module: if such a call depends on require.main, import.meta.main or process.argv, remove that condition',
};

/** Warns, once for each file, that it has not exposed a solver so far. */
export function warnOfMissingSolver(file: string, reason: NoSolverReason): void {
  warnOnce('REARGUARD_NO_SOLVER', () => `the worker file ${file.slice(0, 200)} ${WARNINGS[reason]}`, file);
}
