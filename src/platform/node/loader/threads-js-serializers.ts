import process from 'node:process';
import type { Serializers } from '../../../base/interop/threads-js-serializers.js';

/**
 * Returns what `registerSerializer` of threads.js has registered on this thread. Undefined if the program has not loaded
 * that package. It is only looked up, because to import it adds signal handlers.
 */
export function loadedSerializers(): Serializers | undefined {
  const { cache } = process.getBuiltinModule('node:module').createRequire(process.execPath);
  const file = Object.keys(cache ?? {}).find((path) => /[\\/]threads[\\/]dist[\\/]common\.js$/.test(path));
  return file === undefined ? undefined : cache[file]?.exports;
}
