import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { workerFileNotFound } from '../../base/errors/worker-file-not-found.js';
import { attempt } from './attempt.js';
import { detectTool } from './typescript/detect-tool.js';
import { alternativePaths, isTypeScript } from './typescript/extensions.js';

/** The virtual file system of a Bun executable, where only Bun knows the name under which a file is stored. */
const EMBEDDED_IN_BUN = /^\/(\$bunfs|B:\/(~|%7E)BUN)\//;

/** False if the file cannot be examined, for lack of permission for example. The runtime then reports the reason. */
const isMissing = (url: URL): boolean => attempt(() => !statSync(url, { throwIfNoEntry: false })) === true;

const isDirectory = (url: URL): boolean => attempt(() => statSync(url).isDirectory()) === true;

/**
 * Returns the file that a worker URL refers to. Compilers do not rewrite `new URL(…)`, so the same URL has to find both
 * the TypeScript source and the compiled file. A file with the exact name takes precedence, except that tsx prefers the
 * source, as it does for imports. A compiled file next to it may be outdated.
 *
 * @throws Error: there is no such file
 */
export function resolveWorkerFile(url: URL): URL {
  if (url.protocol !== 'file:') return url;
  const exists = !isMissing(url) && !isDirectory(url);
  if (exists && (isTypeScript(url.pathname) || detectTool(url)?.name !== 'tsx')) return url;
  const alternatives = alternativePaths(url.pathname).map((pathname) => Object.assign(new URL(url), { pathname }));
  const found = alternatives.find((each) => attempt(() => statSync(each).isFile()));
  if (found) return found;
  if (exists || EMBEDDED_IN_BUN.test(url.pathname)) return url;
  if (isDirectory(url)) throw workerFileNotFound(`${fileURLToPath(url)} is a directory without an index.js`);
  throw workerFileNotFound(fileURLToPath(url));
}

/** A value that changes when a worker file is written. Undefined if there is no file. */
export const fileVersion = (url: URL): number | undefined => attempt(() => statSync(resolveWorkerFile(url)).mtimeMs);
