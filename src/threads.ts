/**
 * A replacement for the threads.js `Pool` that restarts crashed workers and settles every task. `spawn`, `Worker`,
 * `Thread` and the rest of threads.js are re-exported unchanged. Importing this module leaves no listeners on
 * `process`: the signal handlers that threads.js installs are removed.
 *
 * @module rearguard/threads
 * @group Reference
 */

// biome-ignore-start assist/source/organizeImports: this module must be the one that loads threads.js
export { registerSerializer } from './addons/threads/register-serializer.js';
/** @hidden threads.js documents these. */
export {
  BlobWorker,
  DefaultSerializer,
  type ExposedAs,
  type FunctionThread,
  type JsonSerializable,
  type ModuleThread,
  type Serializer,
  type SerializerImplementation,
  spawn,
  Thread,
  Transfer,
  type TransferDescriptor,
  Worker,
  // @ts-expect-error: threads.js has types only for `require`. The declarations of the build are CommonJS, so they find them.
} from 'threads';
export { Pool, type PoolConstructor } from './addons/threads/pool.js';
export { type PoolEvent, PoolEventType, type PoolOptions, type QueuedTask } from './addons/threads/pool-types.js';
// biome-ignore-end assist/source/organizeImports: see above
