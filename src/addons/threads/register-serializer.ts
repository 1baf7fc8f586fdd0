// biome-ignore-all assist/source/organizeImports: the listeners are noted before threads.js is loaded
import { earlierListeners } from './existing-listeners.js';
// @ts-expect-error: threads.js has types only for `require`. The declarations of the build are CommonJS, so they find them.
import { registerSerializer as register, type SerializerImplementation } from 'threads';
import { dropThreadsJsListeners } from '../../base/interop/threads-js-listeners.js';
import { addSerializer } from '../../base/interop/threads-js-serializers.js';

dropThreadsJsListeners(earlierListeners);

/**
 * Registers a serializer on the main thread, as `registerSerializer` of threads.js does: for `spawn`, and for all pools
 * whose worker calls `expose`. In a browser or a bundle, those pools know only the serializers that were registered
 * here.
 *
 * @param serializer - `serialize` receives each argument, and `deserialize` receives each result and each thrown value
 *   that is not an `Error`. Nested values are not passed to it. The worker must also register it, with
 *   `threads/worker`.
 * @example
 * The file `serializer.worker.js`:
 * {@includeCode ../../../docs/snippets/guides/serializer.worker.js}
 * The main file:
 * {@includeCode ../../../docs/snippets/guides/serializer.ts}
 * {@includeCode ../../../docs/snippets/guides/serializer.out}
 */
export function registerSerializer(serializer: SerializerImplementation): void {
  register(serializer);
  addSerializer(serializer);
}
