/**
 * The `Pool` of threads.js, for programs that use it already: it replaces dead workers, and settles every task.
 * It passes on `spawn`, `Worker`, `Thread` and the rest of threads.js unchanged.
 * Its import adds no listeners to `process`: those that threads.js adds for signals are removed.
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
