// Calls the functions of a module in Chromium, Firefox or WebKit. For an example, see engines/isolation.test.ts.
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { type BuildOptions, build } from 'esbuild';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { ISOLATION, ROOT } from './app.js';
import { browserBuildIn } from './builds.js';
import { type Engine, evaluateAsJson, startEngine } from './engine.js';

interface PageOptions {
  /** Whether the page is cross-origin isolated. By default it is not. */
  readonly isolated?: boolean;
  /** Settings for the bundles, such as `{ conditions: ['development'] }`. */
  readonly esbuild?: BuildOptions;
  /** The server drops the connection of each request for which this returns true. */
  readonly drops?: (path: string) => boolean;
}

type ArgumentsOf<Export> = Export extends (...args: infer Args) => unknown ? Args : never;
type ResultOf<Export> = Export extends (...args: never) => infer Result ? Awaited<Result> : never;

interface Page<Module> {
  /** Calls an exported function of the page module. Its arguments and its result are sent as JSON. */
  call<Name extends keyof Module & string>(
    name: Name,
    ...args: ArgumentsOf<Module[Name]>
  ): Promise<ResultOf<Module[Name]>>;
}

const HTML = '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,"><body>';

/**
 * Starts the browser for a test file, and returns a function that opens a page until the current test ends.
 *
 * @param folder - A folder of `engines`. Its `page.ts` is the page module, and each `NAME.worker.ts` is served as
 * `/NAME.worker.js`. They may also be JavaScript files, and are bundled with the built package.
 */
export function usePage<Module>(folder: string): (options?: PageOptions) => Promise<Page<Module>> {
  let engine: Engine;
  beforeAll(async () => {
    engine = await startEngine();
  });
  afterAll(() => engine?.close());

  return async ({ isolated = false, esbuild = {}, drops } = {}) => {
    const scripts = await bundle(join(ROOT, 'test/compat/browser/engines', folder), esbuild);
    const expected = esbuild.conditions?.includes('development') ? 'development' : 'production';
    expect(browserBuildIn([...scripts.values()].join('\n'))).toBe(expected);
    const url = await serve(scripts, isolated ? ISOLATION : {}, drops);
    const tab = await engine.open(url);
    onTestFinished(() => tab.close());
    return {
      call: (name, ...args) =>
        evaluateAsJson(tab, `(await import('${url}page.js')).${name}(...${JSON.stringify(args)})`),
    };
  };
}

/** Returns the code of each bundle by its URL path. */
async function bundle(folder: string, options: BuildOptions): Promise<Map<string, string>> {
  const { outputFiles } = await build({
    entryPoints: readdirSync(folder)
      .filter((file) => /^(page|.*worker)\.[jt]s$/.test(file))
      .map((file) => join(folder, file)),
    outdir: '/',
    bundle: true,
    format: 'esm',
    target: 'es2022',
    // The tests' tsconfig.json would resolve the package to its sources.
    tsconfigRaw: {},
    logLevel: 'silent',
    ...options,
    // An alias is resolved in the working directory, where the package can import itself by name.
    absWorkingDir: ROOT,
    alias: { rearguard: 'rearguard', ...options.alias },
    write: false,
  });
  return new Map(outputFiles.map(({ path, text }) => [`/${basename(path)}`, text]));
}

/** Serves an empty page and the scripts until the current test ends. Returns the URL of the page. */
async function serve(
  scripts: Map<string, string>,
  headers: Record<string, string>,
  drops: PageOptions['drops'],
): Promise<string> {
  const server = createServer(({ url = '' }, response) => {
    const path = url.replace(/\?.*/, '');
    if (drops?.(path)) return void response.destroy();
    const [type, body] = path === '/' ? ['text/html', HTML] : ['text/javascript', scripts.get(path)];
    response.writeHead(body === undefined ? 404 : 200, { ...headers, 'Content-Type': type }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}
