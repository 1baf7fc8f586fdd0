// A worker file is imported, because a plain module that is also a command must not run that command. However, a file
// that was written for `new Worker(file)` may expose its functions only if it is the main module.
import { readFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { fileURLToPath } from 'node:url';
import { isModuleNamespaceObject } from 'node:util/types';
import { attempt } from '../attempt.js';

/** Runs a loaded CommonJS file again, as the main module. Does nothing for an ES module, or in Bun and Deno. */
export function rerunAsMain(file: URL): void {
  if (file.protocol !== 'file:' || process.versions.bun || process.versions.deno) return;
  const { cache, resolve } = createRequire(file);
  const path = resolve(fileURLToPath(file));
  if (!cache[path] || isModuleNamespaceObject(cache[path].exports)) return;
  delete cache[path];
  process.argv[1] = path;
  Reflect.get(Module, '_load')(path, null, true);
}

const MAIN_GUARD = /\b(require\.main\b|import\.meta\.main\b|process\.argv\[1])/;

/** Whether a file appears to test if it is the main module. This is a guess for a warning, and never affects loading. */
export const hasMainGuard = (file: URL): boolean => MAIN_GUARD.test(attempt(() => readFileSync(file, 'latin1')) ?? '');
