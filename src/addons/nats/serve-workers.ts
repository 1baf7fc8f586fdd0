import { hostname } from 'node:os';
import { pid } from 'node:process';
import { defaultSize, workerProtocols } from '#platform';
import type { Openable } from '../../base/contract/named-solvers.js';
import { connectorOf } from './connector-of.js';
import { HostLifecycle } from './host/host-lifecycle.js';
import type { WorkerHost } from './host/host-types.js';
import { checkHost } from './options/check-nats-options.js';
import type { ServeWorkersOptions } from './options/nats-options.js';
import { checkSerializer } from './protocol/check-serializer.js';

/**
 * Makes this process a host: it starts a crew like that of `openPool`, which solves the tasks of every `natsPool` and `openNatsPool` with the same `name`.
 *
 * ```marbles
 * bob dies: after ackWait, ada gets its task
 *
 * scheduler  (abc|)
 * host ada   a========c===--b===----
 * host bob   b======!---------------
 * results    ---------A---C-----(B|)
 * ```
 *
 * A host serves run after run, and any number of controllers at a time, until it is closed. Controllers get equal shares of its workers.
 * It holds only as many tasks as its workers can run, and a few milliseconds of work ahead. Hosts may join, leave and crash at any time: the tasks of a crashed host go to others after `ackWait`.
 * Its main thread sends the signs of life, so do not block it.
 *
 * **Guarantees** a host finishes and stores the tasks of a `natsPool` while its controller is away. A task that crashes its worker, or the whole process, runs again alone, and fails after `maxAttempts` in all.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @returns the host, which is still connecting. Failures reject its `closed` promise.
 * @throws OptionError: an option is missing, unknown or wrong; nothing was started.
 * @example
 * {@includeCode ../../../examples/many-machines/host.ts}
 */
export function serveWorkers<T, R, S = unknown, A extends boolean | undefined = boolean>(
  given: ServeWorkersOptions<T, R, S> & { readonly spread?: A | undefined; readonly worker: Openable<S, A> },
): WorkerHost {
  checkSerializer();
  const options = checkHost(given, { size: defaultSize() }, workerProtocols);
  const connector = connectorOf(options.connection);
  const machine = hostname()
    .replace(/[^A-Za-z0-9-]/g, '-')
    .slice(0, 32);
  return new HostLifecycle(options, options.host ?? `${machine}-${pid}-${connector.uniqueId().slice(-6)}`, connector);
}
