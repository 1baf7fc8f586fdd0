import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { ThreadOptions } from '../../platform-types.js';
import { warnOnce } from '../process-warnings.js';
import { attempt } from '../start/flag-paths.js';
import { callsExposeSolver, textOf } from './file-text.js';

/**
 * Returns the loader, if a worker has to start with it. Undefined if the file itself is the entry: it calls
 * `exposeSolver`, Node has to say why it cannot be read, or this is a bundled program without the package.
 */
export function loaderFor(file: URL, { worker }: ThreadOptions): URL | undefined {
  if (worker === undefined || attempt(() => callsExposeSolver(textOf(file))) !== false) return undefined;
  return loaderNear(import.meta.url) ?? loaderNear(file.href);
}

/** Whether the text of a file shows a call of `exposeSolver` or the like. */
export const isOwnFile = (url: URL): boolean => attempt(() => callsExposeSolver(textOf(url))) === true;

/** Written so that no bundler follows it. */
const loaderNear = (module: string): URL | undefined =>
  attempt(() => {
    const { resolve } = process.getBuiltinModule('node:module').createRequire(module);
    const loader = new URL('dist/node/loader.js', pathToFileURL(resolve('rearguard/package.json')));
    return existsSync(loader) ? loader : undefined;
  });

/** Warns, once for each file, that the loader has found no solver in it so far. */
export function warnOfUnknownKind(file: string): void {
  const message = (): string =>
    `the worker file ${file.slice(0, 200)} has loaded, but it exports no function and has called neither exposeSolver nor expose. ` +
    'It has something pending, such as a timer or a listener, so the pool waits for such a call until startTimeout';
  warnOnce('REARGUARD_NO_SOLVER', message, file);
}
