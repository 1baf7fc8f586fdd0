// The module hooks of a worker that a test runner has started. This is a separate entry point, because
// `Module.register` loads it again in another thread.
import { readFileSync, statSync } from 'node:fs';
import { createRequire, type LoadHook, Module, type ResolveHook } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { attempt } from '../attempt.js';
import { type Compile, findCompiler } from './compilers.js';
import type { TestRunner } from './detect-tool.js';
import { alternativePaths, isTypeScript } from './extensions.js';

/** The parts of `Module` that are private, or missing in Node 20. */
interface ModuleInternals {
  registerHooks?(hooks: { resolve: ResolveHook; load: LoadHook }): void;
  _resolveFilename(specifier: string, parent: NodeJS.Module | undefined, ...rest: unknown[]): string;
}

const internals = Module as unknown as ModuleInternals;
let compile: Compile | undefined;

const compileFile = (path: string): string | undefined => compile?.(readFileSync(path, 'utf8'), path);

/** Lets this thread load TypeScript. Does nothing if the compiler of the test runner cannot be found. */
export function installHooks(runner: TestRunner): void {
  if (!findCompiler(runner)) return;
  if (runner.format === 'commonjs') {
    initialize(runner);
    hookRequire();
  } else if (internals.registerHooks) {
    initialize(runner);
    internals.registerHooks({ resolve, load });
  } else {
    Module.register(import.meta.url, { data: runner });
  }
}

export function initialize(runner: TestRunner): void {
  compile = findCompiler(runner)?.();
}

/** Marks a JSON file that is imported without `with { type: 'json' }`. Test runners allow that, but Node does not. */
const AS_MODULE = '?as-module';

export const resolve: ResolveHook = (specifier, context, next) => {
  const isJsonImport = /^\..*\.json$/.test(specifier) && [...context.conditions].includes('import');
  if (isJsonImport && !context.importAttributes?.type) return next(specifier + AS_MODULE, context);
  return next(completeSpecifier(specifier, context.parentURL), context);
};

export const load: LoadHook = (url, context, next) => {
  const path = url.startsWith('file:') ? fileURLToPath(url) : '';
  if (url.endsWith(AS_MODULE)) return { format: 'module', source: jsonModule(path), shortCircuit: true };
  if (!isTypeScript(path)) return next(url, context);
  return { format: path.endsWith('.cts') ? 'commonjs' : 'module', source: compileFile(path), shortCircuit: true };
};

/** Returns the source of a module that exports the value in a JSON file, and each of its properties by name. */
function jsonModule(path: string): string {
  const text = readFileSync(path, 'utf8').trim();
  const names = Object.keys(JSON.parse(text) ?? {}).filter(
    (name) => /^[a-z_$][\w$]*$/i.test(name) && name !== 'default',
  );
  return [
    `const value = JSON.parse(${JSON.stringify(text)});`,
    'export default value;',
    ...names.map((name) => `const _${name} = value.${name}; export { _${name} as ${name} };`),
  ].join('\n');
}

function hookRequire(): void {
  const { extensions } = createRequire(import.meta.url);
  for (const extension of ['.ts', '.cts', '.mts', '.tsx']) {
    extensions[extension] = (module, path) => Reflect.get(module, '_compile').call(module, compileFile(path), path);
  }
  const resolveFilename = internals._resolveFilename.bind(Module);
  internals._resolveFilename = (specifier, parent, ...rest) => {
    const parentUrl = parent?.filename ? pathToFileURL(parent.filename).href : undefined;
    return resolveFilename(completeSpecifier(specifier, parentUrl), parent, ...rest);
  };
}

/** In a TypeScript file, `./math` and `./math.js` may both refer to `./math.ts`. */
function completeSpecifier(specifier: string, parentUrl: string | undefined): string {
  if (!parentUrl || !specifier.startsWith('.') || !isTypeScript(new URL(parentUrl).pathname)) return specifier;
  const isFile = (path: string) => attempt(() => statSync(new URL(path, parentUrl)).isFile());
  return [specifier, ...alternativePaths(specifier)].find(isFile) ?? specifier;
}
