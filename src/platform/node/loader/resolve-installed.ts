import { existsSync } from 'node:fs';

/**
 * Like `require.resolve` in the module `from`, but written so that no bundler follows it.
 *
 * @throws Error: the package is not installed
 */
export function resolveInstalled(specifier: string, from: URL | string): string {
  const required = process.getBuiltinModule('node:module').createRequire(from);
  // Where there is no node_modules folder, Bun would download the package.
  if (process.versions.bun && !required.resolve.paths(specifier)?.some((folder) => existsSync(folder))) {
    throw new Error(`${specifier} is not installed`);
  }
  return required.resolve(specifier);
}
