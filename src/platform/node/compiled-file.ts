import { existsSync, statSync } from 'node:fs';

/**
 * Returns the file that a compiler has made of a worker file in TypeScript, if only that one exists. `tsc` compiles
 * `solve.worker.ts` to `solve.worker.js`, but leaves `new URL('./solve.worker.ts', import.meta.url)` as it is.
 */
export function compiledFile(url: URL): URL {
  if (url.protocol !== 'file:' || !/\.[cm]?tsx?$/.test(url.pathname) || existsSync(url)) return url;
  const compiled = new URL(url);
  compiled.pathname = url.pathname.replace(/tsx?$/, 'js');
  return existsSync(compiled) ? compiled : url;
}

/** A value that changes when a worker file is written. Undefined if there is no file. */
export const fileVersion = (url: URL): number | undefined =>
  url.protocol === 'file:' ? statSync(compiledFile(url), { throwIfNoEntry: false })?.mtimeMs : undefined;
