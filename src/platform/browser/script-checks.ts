// A page cannot tell a worker that will never answer from one that is still downloading, or that awaits something
// first. So during development it reads the script, and fails the worker only if the source proves a mistake.
import { DEVELOPMENT } from '#development';
import { clearTimeout, setTimeout } from '../../base/interop/real-timers.js';
import { warnOnce } from './console-warnings.js';
import { FACTORY_FORM } from './worker-forms.js';

declare const location: { readonly href: string; readonly host: string };

/** Most workers answer sooner, and their scripts are never read. */
const INSPECT_AFTER_MS = 500;
const WARN_AFTER_MS = 5_000;

const SCRIPT_FORM = 'export default exposeSolver((task) => …), with exposeSolver from rearguard/worker';

const STATIC_IMPORT = /\b(?:import|from)\s*["']((?:\.{0,2}\/|https?:|blob:|data:)[^"']*)["']/g;
/** An error message of threads.js, which every worker contains even if it is minified, or a way to load more code. */
const MAY_EXPOSE = /expose\(\) called|\bimport\s*\(|\bimportScripts\b/;

const scriptUrls = /* @__PURE__ */ new WeakMap<object, string>();

/**
 * Some bundlers do not set the `development` condition, so a local server also counts as development. A deployed page
 * is never checked, because on a slow network it would download each script twice.
 */
export const shouldCheckScripts = (): boolean =>
  DEVELOPMENT || (typeof location === 'object' && /^(localhost|127\.0\.0\.1|\[::1\]):/.test(location.host));

/** Calls a function that creates a worker, and records the URL of its script, which a `Worker` does not reveal. */
export function recordScriptUrl<W>(create: () => W): W {
  const original: unknown = Reflect.get(globalThis, 'Worker');
  if (typeof original !== 'function') return create();
  const recording = new Proxy(original, {
    construct(target, args, newTarget) {
      const worker = Reflect.construct(target, args, newTarget);
      scriptUrls.set(worker, String(args[0]));
      return worker;
    },
  });
  Reflect.set(globalThis, 'Worker', recording);
  try {
    return create();
  } finally {
    Reflect.set(globalThis, 'Worker', original);
  }
}

/**
 * Looks for mistakes in the script of a worker that is starting.
 *
 * @param isBareUrl - whether the pool was given the URL instead of a factory
 * @param signal - aborts when the worker has answered or ended
 * @returns a description of the mistake, if one was found. It may never settle after an abort.
 */
export async function diagnoseScript(
  worker: object,
  isBareUrl: boolean,
  signal: AbortSignal,
): Promise<string | undefined> {
  const url = scriptUrls.get(worker);
  try {
    if (DEVELOPMENT && url && isBareUrl && isServedByVite(url, await read(url, signal)))
      return `vite build would not bundle a worker that is given as a URL. Use rearguard/plugin, or pass ${FACTORY_FORM}`;
    await delay(INSPECT_AFTER_MS, signal);
    if (url && !(await mayExpose(new URL(url, location.href).href, signal)))
      return `${url} does not call exposeSolver, and plain modules work only in Node. Write ${SCRIPT_FORM}`;
  } catch {
    // A script that cannot be read proves nothing.
  }
  if (DEVELOPMENT) {
    await delay(WARN_AFTER_MS, signal);
    warnOnce(
      'REARGUARD_SILENT_WORKER',
      () => `${url ?? 'A worker'} has not called exposeSolver yet. Unless it is still loading, write ${SCRIPT_FORM}`,
    );
  }
  return undefined;
}

/**
 * Whether Vite's dev server has resolved the imports of a file that it does not know to be a worker. A build would copy
 * that file unchanged. The server makes all imports absolute and appends a source map.
 */
const isServedByVite = (url: string, code: string): boolean =>
  !url.includes('worker_file') &&
  /^(?:import|export|\})(?:.*\bfrom)?\s*["']\//m.test(code) &&
  code.includes('sourceMappingURL=data:');

/** Searches a script and everything that it imports. */
async function mayExpose(entry: string, signal: AbortSignal): Promise<boolean> {
  const urls = new Set([entry]);
  for (const url of urls) {
    const code = await read(url, signal);
    if (MAY_EXPOSE.test(code)) return true;
    for (const [, specifier = ''] of code.matchAll(STATIC_IMPORT)) urls.add(new URL(specifier, url).href);
  }
  return false;
}

async function read(url: string, signal: AbortSignal): Promise<string> {
  const response = await fetch(url, { signal });
  if (!response.ok || !response.headers.get('content-type')?.includes('javascript')) throw new Error('not a script');
  return response.text();
}

const delay = (ms: number, signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) return;
    const timer = setTimeout(resolve, ms);
    signal.addEventListener('abort', () => clearTimeout(timer));
  });
