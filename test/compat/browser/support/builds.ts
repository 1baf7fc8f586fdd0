// The package has two builds for browsers. The `development` export condition selects the one with diagnostics.
import { build, type InlineConfig, type Rolldown } from 'vite';
import { expect, vi } from 'vitest';

export type BrowserBuild = 'production' | 'development' | 'none';

/** Detects which build of the pool a page's code contains. It looks for messages, because they survive minification. */
export function browserBuildIn(code: string): BrowserBuild {
  if (code.includes('has not called exposeSolver() yet')) return 'development';
  return code.includes('blocked by the CSP') ? 'production' : 'none';
}

/**
 * Builds as `vite build` does for a user, checks which build of the pool was bundled, and returns the chunks.
 * It changes `NODE_ENV` meanwhile, so do not run another build or a dev server in this process at the same time.
 *
 * @param expected - Pass `'none'` for code that has no pool.
 */
export async function buildForProduction(
  config: InlineConfig,
  expected: BrowserBuild = 'production',
): Promise<Rolldown.OutputChunk[]> {
  // Vitest sets `NODE_ENV` to `test`, so Vite would select the development build, whatever its `mode` is.
  const { NODE_ENV } = process.env;
  vi.stubEnv('NODE_ENV', 'production');
  const built = await build(config).finally(() => vi.stubEnv('NODE_ENV', NODE_ENV));

  // The build of a library has one output for each format.
  const outputs = [built].flat() as Rolldown.RolldownOutput[];
  const chunks = outputs.flatMap(({ output }) => output).filter((file) => file.type === 'chunk');
  expect(browserBuildIn(chunks.map(({ code }) => code).join('\n'))).toBe(expected);
  return chunks;
}
