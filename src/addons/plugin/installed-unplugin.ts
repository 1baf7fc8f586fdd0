import type * as Unplugin from 'unplugin';
import { requirePackage } from '../../platform/node/require-packages.js';

/** The hooks of a plugin, for all bundlers or under the name of one. */
export interface PluginHooks {
  readonly name: string;
  readonly [hook: string]: unknown;
}

const unplugin = requirePackage('rearguard/plugin', 'unplugin') as typeof Unplugin;

/** The types of unplugin need those of every bundler, so only this part of them is used. */
export const createUnplugin: (
  factory: (options: unknown, bundler: { readonly framework: string }) => PluginHooks,
) => unknown = unplugin.createUnplugin as never;
