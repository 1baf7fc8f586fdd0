import { OptionError } from '../../../base/errors/error-classes.js';
import { optionOf } from '../../../base/interop/prototype-pollution.js';
import type { WorkerOf } from '../../../base/types/worker-source.js';
import { checkAll } from '../../../platform/option-rules.js';
import type { ExternalWorker } from '../../../pool/extension.js';
import { type NatsOptions, natsRules } from '../options.js';
import { Broker } from './broker.js';
import { RemoteLink } from './remote-link.js';

/**
 * Returns a worker that represents all machines that `serve` the same `name`. Pass it to `solveWith`, `workerPool` or
 * `createPool` in place of a worker file. `ordered`, `key`, `retry`, `deadLetters` and `journal` work as they do with
 * threads. Options that configure workers belong on the machines, and are rejected with an `OptionError`.
 *
 * **Guarantees** Each task runs at least once and has exactly one outcome, so solvers should be idempotent. A failed task
 * is tried on up to two more machines, unless its machine solves a later task first. That does not count against
 * `retry`. A task that crashes four machines fails. What went wrong on the machine is the `cause` of the `TaskError`.
 * The solver's `context.attempt` counts only the attempts within one delivery to its machine. A task has one result:
 * it fails if its solver is a generator, returns an Observable or calls `context.enqueue()`.
 *
 * **Backpressure** The number of tasks in flight follows the size of the fleet. Set `concurrencyPerWorker`
 * to limit it. `priority` and `rate` govern when tasks are sent, not when they start.
 *
 * **Cancellation** Unstarted tasks never start, and running ones are aborted. The pool does not wait for them to stop.
 *
 * **Lifetime** Each pool connects when it starts, and keeps the process alive until it ends. It warns within five seconds
 * if there is no server or no machine. If NATS cannot be used, it fails with a `SpawnError` whose `cause` is a
 * `ConnectionError`.
 *
 * @typeParam M - the type of the worker file, as for `WorkerOf`: `typeof import('./solve.worker.js')`.
 * @param options - where the machines are found.
 * @returns a worker that any number of pools can use.
 * @throws OptionError: an option is unknown or invalid.
 * @example
 * {@includeCode ../../../../docs/snippets/remote/call.ts}
 */
export function remote<M = unknown>(options: NatsOptions): WorkerOf<M> {
  const checked = checkAll(options, natsRules());
  const worker: ExternalWorker = {
    kind: 'external',
    name: `the remote pool ${checked.name}`,
    checkOptions,
    links: (rules) => (id, events) => new RemoteLink(id, events, new Broker(checked), rules),
  };
  return worker as never;
}

const UNSUPPORTED: readonly (readonly [advice: string, options: readonly string[]])[] = [
  [
    'set it on the pool of each machine',
    [
      'size',
      'timeout',
      'recycle',
      'isolation',
      'resourceLimits',
      'env',
      'execArgv',
      'workerData',
      'spreadArgs',
      'gracePeriod',
      'startTimeout',
      'idleTimeout',
    ],
  ],
  ['pass it to serve() on each machine', ['maxCrashes']],
  ['cancel the call with its signal instead', ['queueTimeout']],
  ['call it on the pool of each machine', ['broadcast']],
  ['values are always cloned, so send plain data', ['serializer', 'transferList']],
  ['a remote task sends one result and nothing else', ['onProgress']],
];

/** These values change nothing. The options of a stream arrive with their defaults filled in. */
const NEUTRAL: Readonly<Record<string, unknown>> = { size: 1, maxCrashes: 3 };

function checkOptions(options: object): void {
  for (const [advice, names] of UNSUPPORTED) {
    for (const name of names) {
      const given = optionOf(options, name);
      if (given === undefined || given === NEUTRAL[name]) continue;
      // The environment may contain secrets, which an uncaught error would print.
      throw new OptionError(
        name,
        name === 'env' ? undefined : given,
        `${name} is not supported with remote(): ${advice}`,
      );
    }
  }
}
