// Deals with the threads.js that an application imports in Node, Bun and Deno. The pool's own copy is a part of the
// build, and has neither these listeners nor these serializers.
//
// The workarounds in this file are for threads.js 1.7.0.

import { tryOr } from '../../../utils/try-or.js';
import { registeredSerializers, type Serializers } from '../../threads-js/serializers.js';

/** The listeners that an import of threads.js adds to `process`, by a name in their code. */
const LISTENER_NAMES: Readonly<Record<string, string>> = {
  uncaughtException: 'postUncaughtErrorMessage',
  unhandledRejection: 'postUncaughtErrorMessage',
  SIGINT: 'terminateWorkersAndMaster',
  SIGTERM: 'terminateWorkersAndMaster',
};

/**
 * Removes the listeners of threads.js from this worker, also those of a later import. They would keep it alive after an
 * uncaught error, and end a worker process on a signal. Minified ones stay: the pool then learns of an error 250 ms
 * later.
 */
export function removeThreadsJsListeners(): void {
  dropListeners();
  process.on('newListener' as never, (event: string) => {
    if (Object.hasOwn(LISTENER_NAMES, event)) queueMicrotask(dropListeners);
  });
}

function dropListeners(): void {
  for (const [event, name] of Object.entries(LISTENER_NAMES)) {
    for (const listener of process.listeners(event as never)) {
      if (String(listener).includes(name)) process.off(event, listener as () => void);
    }
  }
}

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
  // threads.js keeps its serializers in `common.js`. Take the copy that is loaded, or else the one that would be.
  const file =
    Object.keys(cache).find((path) => /[\\/]threads[\\/]dist[\\/]common\.js$/.test(path)) ??
    tryOr(() => fileNear(import.meta.url));
  return registeredSerializers(() => (file ? cache[file]?.exports : undefined));
}
