// Loads unplugin, an optional package that only `rearguard/plugin` needs.

import { createRequire } from 'node:module';
import type * as Unplugin from 'unplugin';
import { RearguardError } from '../../errors.js';

/**
 * Loads unplugin. If it is missing, the error says in one line what to install. A static import cannot do that: Node
 * looks for all packages before it runs any code of ours.
 */
export function loadUnplugin(): typeof Unplugin {
  try {
    return createRequire(import.meta.url)('unplugin');
  } catch (thrown) {
    if (!isMissing(thrown)) throw thrown;
    const error = new RearguardError(
      'rearguard/plugin needs a package that is not installed: npm install --save-dev unplugin@3.8',
    );
    // The frames would only show the module loader.
    error.stack = `${error.name}: ${error.message}`;
    throw error;
  }
}

/** Whether unplugin itself is missing, and not something that it needs. */
const isMissing = (error: unknown): boolean =>
  (error as NodeJS.ErrnoException | undefined)?.code === 'MODULE_NOT_FOUND' &&
  (error as Error).message.startsWith("Cannot find module 'unplugin'");
