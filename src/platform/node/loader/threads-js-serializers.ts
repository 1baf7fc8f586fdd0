import { registeredSerializers, type Serializers } from '../../../base/interop/threads-js-serializers.js';
import { attempt } from '../attempt.js';

/**
 * Returns a proxy for the serializers registered with threads.js on this thread, even if that package is loaded later.
 * It is looked up in the module cache, because importing it would add signal handlers.
 */
export function loadedSerializers(): Serializers {
  const { createRequire } = process.getBuiltinModule('node:module');
  const { cache = {} } = createRequire(process.execPath);
  // Written so that no bundler follows it.
  const fileNear = (module: string): string => {
    const { resolve } = createRequire(module);
    return resolve('threads').replace(/index\.js$/, 'common.js');
  };
  const file =
    Object.keys(cache).find((path) => /[\\/]threads[\\/]dist[\\/]common\.js$/.test(path)) ??
    attempt(() => fileNear(import.meta.url));
  return registeredSerializers(() => (file ? cache[file]?.exports : undefined));
}
