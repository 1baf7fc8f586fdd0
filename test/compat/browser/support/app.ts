import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createLogger, createServer, type InlineConfig, type Logger, preview } from 'vite';
import { BROWSER } from './browsers.js';
import { type BrowserBuild, buildForProduction } from './builds.js';

export const ROOT: string = fileURLToPath(new URL('../../../..', import.meta.url));

/** The headers that make a page cross-origin isolated, which enables shared memory. */
export const ISOLATION = {
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Embedder-Policy': 'require-corp',
};

/** The projects of several browsers run the same files at the same time, so each needs its own folders. */
const ownFolder = (path: string): string => join(ROOT, `${path}-${BROWSER}`);

/** Copies the test app and installs the built package in its `node_modules`, as in a user's project. */
export function installApp(name: string, folder = 'app'): string {
  const home = ownFolder(`build/browser/${name}`);
  rmSync(home, { recursive: true, force: true });
  mkdirSync(join(home, 'node_modules/rearguard'), { recursive: true });
  cpSync(join(ROOT, 'test/compat/browser', folder), home, { recursive: true });
  cpSync(join(ROOT, 'package.json'), join(home, 'node_modules/rearguard/package.json'));
  cpSync(join(ROOT, 'dist'), join(home, 'node_modules/rearguard/dist'), { recursive: true });
  return home;
}

export interface Served {
  readonly url: string;
  /** The warnings from Vite. */
  readonly warnings: readonly string[];
  close(): Promise<void>;
}

export interface Serving {
  readonly isolated: boolean;
  /** The host name in the page URL. A name other than `localhost` is not a secure context. */
  readonly host?: string;
  /** Whether a built page is served with a strict Content-Security-Policy. */
  readonly isStrict?: boolean;
}

function listening(warnings: string[]): Logger {
  const logger = createLogger('warn');
  // On a busy machine, Rolldown warns that its plugins took long.
  const warn = (message: string): void => void (message.includes('PLUGIN_TIMINGS') || warnings.push(message));
  return { ...logger, warn, warnOnce: warn, error: warn };
}

function configOf(home: string, { isolated, host = 'localhost' }: Serving, warnings: string[]): InlineConfig {
  const headers = isolated ? ISOLATION : {};
  const serve = { host: '127.0.0.1', port: 0, strictPort: false, headers, allowedHosts: [host] };
  return {
    root: home,
    configFile: false,
    customLogger: listening(warnings),
    clearScreen: false,
    // Dev servers that run at the same time would overwrite each other's files in a shared cache.
    cacheDir: join(home, 'node_modules/.vite'),
    server: { ...serve, hmr: false, watch: null },
    preview: serve,
    // Vite discovers dependencies too late if only workers import them.
    optimizeDeps: { include: ['rearguard', 'rearguard/worker'] },
  };
}

const urlOf = (address: unknown, { host = 'localhost' }: Serving): string =>
  `http://${host}:${(address as { port: number }).port}/`;

/** Serves the page from a Vite dev server. */
export async function serveDev(home: string, serving: Serving): Promise<Served> {
  const warnings: string[] = [];
  const server = await createServer(configOf(home, serving, warnings));
  await server.listen();
  return { url: urlOf(server.httpServer?.address(), serving), warnings, close: () => server.close() };
}

/** Builds the page for production and returns Vite's warnings. */
export async function buildApp(home: string, expected?: BrowserBuild): Promise<string[]> {
  const warnings: string[] = [];
  await buildForProduction(configOf(home, { isolated: false }, warnings), expected);
  return warnings;
}

/** A page of the examples, which has a configuration of its own. */
function exampleConfig(root: string, warnings: string[]): InlineConfig {
  const serve = { host: '127.0.0.1', port: 0 };
  const config = { root, configFile: join(root, 'vite.config.ts'), customLogger: listening(warnings) };
  return { ...config, preview: serve, server: { ...serve, hmr: false, watch: null } };
}

/** Builds the page in a folder of the repository as its own configuration says, and serves it. With `isolated: false` it is served without the headers that isolate it. */
export async function serveExample(name: string, outDir: string, { isolated } = { isolated: true }): Promise<Served> {
  const warnings: string[] = [];
  const root = join(ROOT, name);
  const example: InlineConfig = {
    ...exampleConfig(root, warnings),
    build: { outDir: ownFolder(outDir), emptyOutDir: true },
  };
  await buildForProduction(example);
  const server = isolated ? await preview(example) : await preview({ ...example, configFile: false });
  return { url: urlOf(server.httpServer.address(), { isolated }), warnings, close: () => server.close() };
}

/** Serves an example page from a dev server that reloads it when necessary, as `vite` does. */
export async function serveExampleDev(name: string): Promise<Served> {
  const warnings: string[] = [];
  const cacheDir = ownFolder(`build/browser/cache/${name}`);
  // Simulates a first start.
  rmSync(cacheDir, { recursive: true, force: true });
  const config = exampleConfig(join(ROOT, name), warnings);
  const server = await createServer({ ...config, cacheDir, server: { ...config.server, hmr: true } });
  await server.listen();
  return { url: urlOf(server.httpServer?.address(), { isolated: true }), warnings, close: () => server.close() };
}

/** Forbids code generation from strings, among other things. */
const STRICT = { 'Content-Security-Policy': "default-src 'self'" };

/** Vite's 304 responses lack the isolation headers: see test/upstream/webkit-blocks-revalidated-worker.sh. */
const NO_CACHE = { 'Cache-Control': 'no-store' };

/** Serves the built page. */
export async function servePreview(home: string, serving: Serving): Promise<Served> {
  const warnings: string[] = [];
  const config = configOf(home, serving, warnings);
  const headers = { ...config.preview?.headers, ...NO_CACHE, ...(serving.isStrict && STRICT) };
  const server = await preview({ ...config, preview: { ...config.preview, headers } });
  return { url: urlOf(server.httpServer.address(), serving), warnings, close: () => server.close() };
}

/** Returns the bundled code of a build. */
export function bundlesOf(home: string): { page: string[]; workers: string[] } {
  const folder = join(home, 'dist/assets');
  const scripts = readdirSync(folder).filter((file) => file.endsWith('.js'));
  const code = (files: string[]): string[] => files.map((file) => readFileSync(join(folder, file), 'utf8'));
  const isWorker = (file: string): boolean => file.includes('.worker-');
  return { page: code(scripts.filter((file) => !isWorker(file))), workers: code(scripts.filter(isWorker)) };
}
