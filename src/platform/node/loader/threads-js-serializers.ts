import { registeredSerializers, type Serializers } from '../../../base/interop/threads-js-serializers.js';
import { attempt } from '../attempt.js';

/**
 * Stands for what `registerSerializer` of threads.js has registered on this thread, also if the program loads that
 * package later. It is only looked up, because to import it adds signal handlers.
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
  const present = (): Serializers => (file && cache[file]?.exports) || registeredSerializers;
  return { serialize: (input) => present().serialize(input), deserialize: (message) => present().deserialize(message) };
}
