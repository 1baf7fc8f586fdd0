import { checkTaskOptions, Pool, streams } from '../../pool/extension.js';
import { connectorOf } from './connector-of.js';
import { openRemotePool } from './controller/remote-crew.js';
import { checkOpenNatsPool } from './options/check-nats-options.js';
import type { OpenNatsPoolOptions } from './options/nats-options.js';
import type { Hosts } from './options/typed-host-name.js';
import { checkSerializer } from './protocol/check-serializer.js';

/**
 * Opens a long-lived pool on the hosts (`serveWorkers`) with this `name`. It is the `Pool` of `openPool`: `run`, `solve`, `map`, `outcomes`, `close` and the rest.
 * Any number of processes may have one open on the same hosts, which share their workers equally between them.
 *
 * ```marbles
 * The workers stay until close()
 *
 * run()     ab--------c-------
 * close()   ------------!-----
 * worker 1  a====-----c===----
 * worker 2  -b=---------------
 * results   ---B-A--------(C|)
 * ```
 *
 * The server stores tasks and results only while they are on their way. Tasks survive the loss of a host and a restart of the server. If this process dies, the hosts abort its tasks after `ackWait`, and end a worker that has not given up after `grace`.
 * Tasks wait while there is no host, or none can start a worker. `resize` throws: each host has its own size. The connection keeps the process alive until the pool is closed.
 *
 * @typeParam T - task; anything that can be cloned, except shared memory. Like all type parameters, it is inferred: give `name` its types with `HostsOf`.
 * @typeParam R - result.
 * @typeParam S - the named solvers of the hosts.
 * @returns the pool, which is still connecting. If it cannot, its calls and streams fail with a `ConnectionError`. In `quorum$` and `status$` each member is a host.
 * @throws OptionError: an option is missing, unknown or wrong; nothing was started.
 * @example
 * {@includeCode ../../../docs/snippets/shared-hosts/server.ts}
 */
export function openNatsPool<T, R, S = unknown>(
  options: OpenNatsPoolOptions<NoInfer<T>> & { readonly name: Hosts<T, R, S> },
): Pool<T, R, S> {
  checkSerializer();
  const checked = checkOpenNatsPool(options);
  return new Pool(openRemotePool(checked, connectorOf(checked.connection)), streams(checked), checkTaskOptions);
}
