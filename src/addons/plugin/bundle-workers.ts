import { checkAll, flag, need, or, type Rules } from '../../platform/option-rules.js';
import { bundleImported, importBundles } from './esbuild-hooks.js';
import { createUnplugin } from './installed-unplugin.js';
import { rollupHooks } from './rollup-hooks.js';
import { viteHooks } from './vite-hooks.js';
import { markWorkerUrls, recognizeWorkerUrls } from './webpack-hooks.js';

/** Options of `bundleWorkers`. An option that is `undefined` has its default. */
export interface BundleWorkersOptions {
  /**
   * Which files are worker files too, by their absolute path. Files that contain `rearguard/worker` always are, so this is only
   * needed for a worker file that gets `exposeSolver` from another file. Default: no others.
   */
  readonly include?: RegExp | undefined;
}

/** Options of `bundleWorkers.esbuild`. An option that is `undefined` has its default. */
export interface EsbuildWorkersOptions extends BundleWorkersOptions {
  /**
   * Only for esbuild: puts the workers into the program itself, so that the build is one file. For single executables, and for functions in the cloud that
   * are uploaded as one file. The worker file must not use `await` outside of functions. Default: false.
   */
  readonly inline?: boolean | undefined;
}

/** A plugin of webpack or Rspack. */
export interface CompilerPlugin {
  /** Is called by the bundler. */
  apply(compiler: object): void;
}

/** A plugin of esbuild. */
export interface EsbuildPlugin {
  readonly name: string;
  /** Is called by esbuild. */
  setup(build: object): void;
}

/** `bundleWorkers` for each bundler. */
export interface BundlerPlugins {
  /** For Vite, and for frameworks that are built with it. */
  vite(options?: BundleWorkersOptions): { name: string };
  /** For Rollup. */
  rollup(options?: BundleWorkersOptions): { name: string };
  /** For Rolldown, and for tsdown. */
  rolldown(options?: BundleWorkersOptions): { name: string };
  /** For webpack, and for Next.js if it is built with webpack. */
  webpack(options?: BundleWorkersOptions): CompilerPlugin;
  /** For Rspack. */
  rspack(options?: BundleWorkersOptions): CompilerPlugin;
  /** For esbuild, and for tsup. */
  esbuild(options?: EsbuildWorkersOptions): EsbuildPlugin;
}

/**
 * Bundles each worker file into a file of its own, wherever the code has its address as `new URL('./x.worker.js', import.meta.url)`. In
 * the build, this URL is the address of the new file. So one line of code works on servers and in pages, in development and in production.
 *
 * Without it, most bundlers leave the worker file out of a build for servers, and the pool fails there with a `SpawnError`.
 *
 * Write the path and `import.meta.url` into the expression itself, not into variables. The path must begin with a dot.
 *
 * @throws OptionError: an option is unknown or invalid.
 * @example
 * {@includeCode ../../../examples/integrations/bundlers/with-plugin/vite/vite.config.js}
 */
export const bundleWorkers: BundlerPlugins = createUnplugin((options, { framework }) => {
  const name = 'rearguard';
  if (framework === 'esbuild') {
    const { include, inline } = checkAll<EsbuildWorkersOptions>(options, ESBUILD_RULES);
    return {
      name,
      transform: (code: string, id: string) => importBundles(code, id, include),
      esbuild: { setup: (build: never) => bundleImported(build, inline === true) },
    };
  }
  const { include } = checkAll<BundleWorkersOptions>(options, RULES);
  switch (framework) {
    case 'vite':
      return { name, vite: viteHooks(include) };
    case 'webpack':
    case 'rspack':
      return {
        name,
        transform: (code: string, id: string) => markWorkerUrls(code, id, include),
        [framework]: recognizeWorkerUrls,
      };
    default:
      return { name, [framework]: rollupHooks(include) };
  }
}) as BundlerPlugins;

const RULES: Rules<BundleWorkersOptions> = {
  include: or(need<RegExp>('a regular expression', (given) => (given as unknown) instanceof RegExp)),
};
const ESBUILD_RULES: Rules<EsbuildWorkersOptions> = { ...RULES, inline: or(flag, false) };
