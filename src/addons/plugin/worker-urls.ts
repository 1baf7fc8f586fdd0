import { existsSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';

/** A `new URL('./x.worker.js', import.meta.url)` in the code of a module. */
export interface WorkerUrl {
  /** The whole expression. */
  readonly text: string;
  readonly start: number;
  /** The path of the worker file, relative to the module. */
  readonly path: string;
  /** The absolute path of the worker file. */
  readonly file: string;
  /** Whether the URL is the argument of `new Worker(…)`, which many bundlers know. */
  readonly isInWorker: boolean;
}

/** Code that takes the place of a `WorkerUrl`. */
export interface Replacement {
  readonly text: string;
  /** A statement to append to the module. */
  readonly statement?: string;
}

/** The code of a module after a change. */
export interface ChangedCode {
  readonly code: string;
  /** The existing source map stays valid, because no line moves. */
  readonly map: null;
}

const URLS = /\bnew\s+URL\s*\(\s*(['"`])(\.[^'"`$]+\.[cm]?[jt]sx?)\1\s*,\s*import\.meta\.url\s*,?\s*\)/g;

/**
 * Replaces the URLs of worker files in the code of a module.
 *
 * @param replace - receives an identifier that it can use for an import.
 * @returns undefined if nothing was replaced.
 */
export function replaceWorkerUrls(
  code: string,
  module: string,
  include: RegExp | undefined,
  replace: (url: WorkerUrl, name: string) => Replacement | undefined,
): ChangedCode | undefined {
  let replaced = '';
  let end = 0;
  let statements = '';
  for (const [index, url] of findWorkerUrls(code, module, include).entries()) {
    const replacement = replace(url, `rearguardWorkerUrl${index}`);
    if (!replacement) continue;
    replaced += code.slice(end, url.start) + replacement.text + url.text.replace(/[^\n]/g, '');
    end = url.start + url.text.length;
    if (replacement.statement) statements += `\n${replacement.statement}`;
  }
  return end === 0 ? undefined : { code: replaced + code.slice(end) + statements, map: null };
}

function findWorkerUrls(code: string, module: string, include: RegExp | undefined): WorkerUrl[] {
  const [importer = ''] = module.split('?');
  if (!isAbsolute(importer) || !code.includes('import.meta.url')) return [];
  return [...code.matchAll(URLS)].flatMap(({ 0: text, 2: written = '', index: start }) => {
    const path = sourceOf(written, dirname(importer));
    const file = path && join(dirname(importer), path);
    if (!file || !isWorkerFile(file, include)) return [];
    return [{ text, start, path, file, isInWorker: /\bWorker\s*\(\s*$/.test(code.slice(0, start)) }];
  });
}

/** TypeScript lets users write the name of the file that will be compiled, such as './x.worker.js' for './x.worker.ts'. */
const sourceOf = (path: string, folder: string): string | undefined =>
  [path, path.replace(/js(x?)$/, 'ts$1')].find((name) => existsSync(join(folder, name)));

const isWorkerFile = (file: string, include: RegExp | undefined): boolean =>
  (include !== undefined && file.search(include) >= 0) || readFileSync(file, 'utf8').includes('rearguard/worker');
