import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import type { InlineNats } from '../../../base/contract/broker.js';
import type { OpenPoolOptions, PoolOptions, SolveOptions } from '../../../base/contract/pool-options.js';
import type { Scheduler } from '../../../base/contract/scheduler.js';
import type { WorkerInput } from '../../../base/contract/worker-input.js';
import type { SharedLimits } from './shared-limits.js';

/**
 * How to reach the NATS server:
 * - an address, or several addresses of a cluster separated by commas: `nats://127.0.0.1:4222`. The first may have a login: `nats://user:password@…`;
 * - options for `connect` of `@nats-io/transport-node`: `servers`, `tls`, `authenticator`, `user`, `inboxPrefix` …;
 * - an open connection of your own. It stays open when the run is over. Set its `maxReconnectAttempts` to -1: by default the client gives up after ten attempts;
 * - in tests, what `inlineNats()` of `rearguard/testing` returns.
 *
 * A connection that rearguard opens reconnects without a limit once it was established, and is closed at the end.
 */
export type NatsConnect = string | ConnectionOptions | NatsConnection | InlineNats;

/** What happens to a run that ends early, by unsubscribing, `signal`, `drain`, `terminate` or an error: `cancel` aborts its tasks and deletes everything stored, `keep` keeps it for a controller that continues the run. After a `ConnectionError` or a `ReplacedError` everything is kept in both cases. */
export type WhenLeft = 'cancel' | 'keep';

/** Options that `natsPool` and `openNatsPool` share: those of a pool that concern its tasks, and the way to its hosts. */
export interface ControllerOptions<T = unknown>
  extends Pick<
    PoolOptions<T>,
    'batch' | 'checkClones' | 'grace' | 'policies' | 'queueBytes' | 'rate' | 'serializer' | 'stopTimeout' | 'window'
  > {
  /** The NATS server. */
  readonly connection: NatsConnect;
  /** Name of the pool: up to 64 letters, digits and `-`. Hosts with this name serve it. */
  readonly name: string;
  /** Maximum number of unsettled tasks of a stream beyond one for each slot of the hosts, a whole number from 1. Default 16,384. */
  readonly queueCapacity?: number | undefined;
  /** With `capture`, `logs$` emits what the workers print on hosts that have `logs: 'capture'`, too. Default `ignore`. */
  readonly logs?: 'capture' | 'ignore' | undefined;
  /** Milliseconds of silence after which the tasks of a host go to others, and a host gives up the calls of a controller, from 500. Below 3,000 it gives the warning `REARGUARD_ACK_WAIT`, because a reconnection can take that long. Time without a server does not count. Default 10,000. */
  readonly ackWait?: number | undefined;
  /** Milliseconds of silence after which `quorum$` and `status$` show a host as lost, and it gets no more tasks, from 500. It keeps its tasks until `ackWait`. Default 3,000. */
  readonly hostTimeout?: number | undefined;
  /** Only hosts with this `version` get tasks, and each other one gives a warning. A stored run that another version has served is refused with an `OptionError`. Default: all hosts get tasks, with a warning if their versions differ. */
  readonly version?: string | undefined;
  /** Limits for all controllers of the pool together: concurrency, rate, keys and ids. Default: none; `rate`, `perKey` and `id` count within one controller. */
  readonly shared?: SharedLimits | undefined;
}

/** Options of `openNatsPool`. An option given as `undefined` means its default. */
export interface OpenNatsPoolOptions<T = unknown>
  extends ControllerOptions<T>,
    Pick<OpenPoolOptions<T>, 'maxQueue' | 'patience' | 'perKey'> {}

/** Options of `natsPool`: those of `workerPool`, without those of its workers. An option given as `undefined` means its default. */
export interface NatsPoolOptions<T, R, P = R> extends ControllerOptions<T>, SolveOptions<T, R, P> {
  /** Name of the run, with the same characters as `name`. A controller that is restarted with the same name continues the run, unless the run is over. One with other tasks never continues it, nor shares its end. Default `main`, with a warning when it continues a run or shares its end. */
  readonly run?: string | undefined;
  /**
   * The tasks, as in `workerPool`. To continue a run, the next controller makes them again, so the same number must always mean the same task.
   * A function `(from) => …` gets the number of the first task that is needed, counted from 0. An iterable, or a function without a parameter, is read from its start.
   * Any other scheduler cannot continue a run. Tasks that differ from those of the run are refused with an `OptionError`; with the option `id`, only their ids are compared.
   */
  readonly scheduler: Scheduler<T>;
  /** Maximum number of results that are under way or wait to be taken, a whole number from 1. It is lower if they would exceed `queueBytes`. Default: `queueCapacity`, at least 1,024 and twice the slots of the hosts. */
  readonly resultCapacity?: number | undefined;
  /**
   * The old name of `batch`. Default: `batch`.
   *
   * @deprecated Use `batch`.
   */
  readonly chunk?: 'auto' | number | undefined;
  /** Milliseconds of silence after which another controller with the same `run` takes over from this one, from 500. Default 3,000. */
  readonly leaseTimeout?: number | undefined;
  /** Number of servers in the cluster that keep a copy of everything: 1, 3 or 5. Default 1. */
  readonly replicas?: number | undefined;
  /** What happens to the run if it ends early. Default `cancel`. */
  readonly whenLeft?: WhenLeft | undefined;
  /** Maximum number of bytes that the run reserves on the server, from 131,072: half for results that were not taken, half for its checkpoints with the open child tasks. It takes less if the server has less. Default 1 GiB. */
  readonly storageBytes?: number | undefined;
  /** Milliseconds in which the server may have no room, before the run ends with a `StorageFullError`. Default 30,000. */
  readonly storageTimeout?: number | undefined;
}

/** Options of a host: those of its workers, as in `openPool`, and the pool that it serves. An option given as `undefined` means its default. */
export interface ServeWorkersOptions<T = unknown, R = unknown, S = unknown>
  extends Omit<
    PoolOptions<T>,
    | 'name'
    | 'batch'
    | 'grace'
    | 'queueCapacity'
    | 'queueBytes'
    | 'rate'
    | 'policies'
    | 'window'
    | 'spareWorkers'
    | 'outageTimeout'
    | 'serializer'
  > {
  /** The NATS server. */
  readonly connection: NatsConnect;
  /** Name of the pool to serve, as in `natsPool` and `openNatsPool`. */
  readonly name: string;
  /** Serves only the run of `natsPool` with this name, and leaves when it is over. Default: the host serves every controller of the pool until it is closed. */
  readonly run?: string | undefined;
  /** The worker that solves the tasks, as in `openPool`. */
  readonly worker: WorkerInput<T, R, S>;
  /** Name of this host in statuses and errors: up to 64 letters, digits and `-`. Default: the machine's name, the process id and a random suffix. */
  readonly host?: string | undefined;
  /** Version of the worker, such as a release or a commit: 1 to 128 characters. Give it if packages, programs or `setupData` decide the results. Default: a hash of the worker file and of the files that it imports by a relative path; none for a function. */
  readonly version?: string | undefined;
  /** What this host has, such as `['gpu']`. Tasks with the option `on` go only to hosts with that label. Other tasks go to any host. Default: none. */
  readonly labels?: readonly string[] | undefined;
  /** Maximum number of tasks, or of windows, that the host runs at a time, a whole number from 1. Default and upper limit: `size.max × concurrency`. */
  readonly slots?: number | undefined;
}
