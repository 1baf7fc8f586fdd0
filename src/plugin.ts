/**
 * A plugin for bundlers, with which worker files arrive in the build. Install its package first: `npm install --save-dev unplugin`.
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
} from './addons/plugin/bundle-workers.js';
