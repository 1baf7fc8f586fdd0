import { existsSync, statSync } from 'node:fs';

/**
 * Returns the file that a compiler has made of a worker file in TypeScript, if only that one exists. `tsc` compiles
 * `solve.worker.ts` to `solve.worker.js`, but leaves `new URL('./solve.worker.ts', import.meta.url)` as it is.
 * It also adds an extension that was left out, as `Worker` of threads.js does.
 */
export function compiledFile(url: URL): URL {
  if (url.protocol !== 'file:' || existsSync(url)) return url;
  const { pathname: path } = url;
  const paths = /\.[cm]?tsx?$/.test(path) ? [path.replace(/tsx?$/, 'js')] : [`${path}.js`, `${path}.ts`];
  return paths.map((pathname) => Object.assign(new URL(url), { pathname })).find((each) => existsSync(each)) ?? url;
}

/** A value that changes when a worker file is written. Undefined if there is no file. */
export const fileVersion = (url: URL): number | undefined =>
  url.protocol === 'file:' ? statSync(compiledFile(url), { throwIfNoEntry: false })?.mtimeMs : undefined;
