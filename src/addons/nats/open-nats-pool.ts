import type { OnlyWithSolvers, SolversOf } from '../../base/contract/named-solvers.js';
import type { OnlyWithFile, ResultOf, TaskOf, WorkerModule } from '../../base/contract/worker-input.js';
import { checkTaskOptions, type NamedPool, Pool, streams } from '../../pool/extension.js';
import { connectorOf } from './connector-of.js';
import { openRemotePool } from './controller/remote-crew.js';
import { checkOpenNatsPool } from './options/check-nats-options.js';
import type { OpenNatsPoolOptions } from './options/nats-options.js';
import { checkSerializer } from './protocol/check-serializer.js';

/**
 * Opens a long-lived pool on the hosts (`serveWorkers`) with this `name`. It is the `Pool` of `openPool`: `run`, `solve`, `map`, `outcomes`, `close` and the rest.
 * Any number of processes may have one open on the same hosts, which share their workers equally between them.
 *
 * No task is stored on the server. Tasks survive the loss of a host and a restart of the server. If this process dies, the hosts abort its tasks after `ackWait`.
 * Tasks wait while there is no host, or none can start a worker. `resize` throws: each host has its own size. The connection keeps the process alive until the pool is closed.
 *
 * @typeParam T - task; anything that can be cloned, except shared memory.
 * @typeParam R - result.
 * @returns the pool, which is still connecting. If it cannot, its calls and streams fail with a `ConnectionError`. In `quorum$` and `status$` each member is a host.
 * @throws OptionError: an option is missing, unknown or wrong; nothing was started.
 */
export function openNatsPool<T, R>(options: OpenNatsPoolOptions<NoInfer<T>>): Pool<T, R>;
/**
 * As above, with the types of task and result taken from the worker file.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export function openNatsPool<M extends WorkerModule = never>(
  options: OpenNatsPoolOptions<TaskOf<M>>,
  ...only: OnlyWithFile<M>
): Pool<TaskOf<M>, ResultOf<M>>;
/**
 * As above, for a worker file with named solvers.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export function openNatsPool<M extends WorkerModule = never>(
  options: OpenNatsPoolOptions,
  ...only: OnlyWithSolvers<SolversOf<M>>
): NamedPool<SolversOf<M>>;
export function openNatsPool(given: unknown): unknown {
  checkSerializer();
  const options = checkOpenNatsPool(given);
  return new Pool(openRemotePool(options, connectorOf(options.connection)), streams(options), checkTaskOptions);
}
