/**
 * A bundler plugin that includes worker files in the build. Install its peer dependency first:
 * `npm install --save-dev unplugin@3.8`.
 *
 * **Experimental:** this entry point may change in any minor version, without a period of deprecation.
 *
 * @module rearguard/plugin
 * @group Reference
 */

export {
  type BundlerPlugins,
  type BundleWorkersOptions,
  bundleWorkers,
  type CompilerPlugin,
  type EsbuildPlugin,
  type EsbuildWorkersOptions,
} from './bundle-workers.js';
