export const isTypeScript = (path: string): boolean => /\.([cm]?ts|tsx)$/.test(path);

/** The paths to try if `path` does not exist: its compiled file, its source, or the path with an extension. */
export function alternativePaths(path: string): string[] {
  if (isTypeScript(path)) return [path.replace(/tsx?$/, 'js')];
  if (/\.[cm]js$/.test(path)) return [path.replace(/js$/, 'ts')];
  if (path.endsWith('.js')) return [path.replace(/js$/, 'ts'), path.replace(/js$/, 'tsx')];
  return ['.js', '.ts', '.tsx', '/index.js', '/index.ts'].map((suffix) => path + suffix);
}
