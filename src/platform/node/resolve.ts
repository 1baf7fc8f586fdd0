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

export const isTypeScript = (path: string): boolean => /\.([cm]?ts|tsx)$/.test(path);

/** The paths to try if `path` does not exist: its compiled file, its source, or the path with an extension. */
export function alternativePaths(path: string): string[] {
  if (isTypeScript(path)) return [path.replace(/tsx?$/, 'js')];
  if (/\.[cm]js$/.test(path)) return [path.replace(/js$/, 'ts')];
  if (path.endsWith('.js')) return [path.replace(/js$/, 'ts'), path.replace(/js$/, 'tsx')];
  return ['.js', '.ts', '.tsx', '/index.js', '/index.ts'].map((suffix) => path + suffix);
}
