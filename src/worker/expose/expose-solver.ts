import { createFrameReader, unpack } from '#codec';
import { DEVELOPMENT } from '#development';
import {
  afterInitialOutput,
  afterMicrotasks,
  clockOrigin,
  compileRecord,
  forwardOutput,
  heapLimitMb,
  later,
  memory,
  now,
} from '#worker-platform';
import type { WorkerInit } from '../../base/protocol/handshake.js';
import { forwardedWarning } from '../../base/serialization/clone-warning.js';
import type { Solve, SolverHooks, SolverModule } from '../../base/types/solver.js';
import type { WorkerChannel } from '../../platform/platform-types.js';
import { checkHooks } from '../hooks.js';
import { MicrotaskGate } from '../microtask-gate.js';
import { SolverRuntime } from '../solver-runtime.js';
import { exposeRole, requireFunction } from './expose-role.js';

/**
 * Exposes `solve` as the solver (the task handler) of this worker file. Every pool that starts the file sends its tasks
 * to it. Call this function at the top level of the file, before the first `await`, and put asynchronous initialization
 * in `setup`.
 *
 * ```marbles
 * Worker lifecycle
 *
 * scheduler  a-(b|)
 * setup      s=====----------
 * solve      ------a==b==----
 * teardown   ------------t==-
 * pool$      ---------A--B--|
 * ```
 *
 * A worker file may import another worker file and use its solver: `double.solve(n)`. The call in the file that was
 * passed to the pool takes precedence over calls in imported files. If one file contains several calls, as a bundle
 * may, the last one is used.
 *
 * @param solve - solves one task: `(task, context) => result`. It may be async, and it may stream multiple results: see
 *   `ResultStream`. If it throws, the task fails, not the worker.
 * @param hooks - `setup(data)` runs before the first task, with the pool's `workerData`. `onBroadcast(message)` runs
 *   for each message that the pool broadcasts. `teardown()` runs whenever the worker shuts down gracefully. All hooks
 *   may be async. `serializer` must match the pool's serializer, if it has one.
 * @returns the solver as a value. Export it, so that `WorkerOf<typeof import('./solve.worker.js')>` can infer the types
 *   of task and result, and so that a test can run it without a thread.
 *
 * @throws TypeError: `solve` is not a function, or a hook is unknown. Error: the file awaited something first, and its
 *   thread has already begun with the solver of an imported file. If a pool started the file, the pool then fails with
 *   `SpawnError`.
 *
 * On the main thread, and in a thread that no pool started (of a test runner, for example), this function only returns
 * the solver.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/words.worker.ts}
 */
export function exposeSolver<T, R>(solve: Solve<T, R>, hooks: SolverHooks = {}): SolverModule<T, R> {
  requireFunction('exposeSolver', solve);
  checkHooks(hooks);
  const module: SolverModule<T, R> = { solve, hooks };
  exposeModule(module as SolverModule<unknown, unknown>, exposeSolver);
  return module;
}

/** Offers a module to the pool that started this thread. `call` is the public function that the worker file called. */
export function exposeModule(module: SolverModule<unknown, unknown>, call: unknown): void {
  exposeRole('connect', (channel, workerInit) => begin(module, channel, workerInit), call);
}

function begin(module: SolverModule<unknown, unknown>, channel: WorkerChannel, sent: WorkerInit): number | undefined {
  if (sent.spread && !module.isForeign)
    throw new TypeError('spreadArgs must be omitted, because the worker calls exposeSolver: write ([a, b]) => … there');
  const readFrame = createFrameReader(compileRecord);
  channel.listen((message) => runtime.receive(readFrame(message)));
  const workerInit = { ...(channel.withLeaseFile?.(sent) ?? sent), workerData: unpack(sent.workerData) };
  if (DEVELOPMENT && sent.reportsCloneLoss) workerInit.cloneWarning = forwardedWarning(channel.post);
  forwardOutput?.((output) => {
    channel.post(output);
    runtime.outputSent();
  });
  const runtime = new SolverRuntime(module, workerInit, {
    post: channel.post,
    gate: workerInit.concurrency > 1 ? new MicrotaskGate(afterMicrotasks) : undefined,
    clockOrigin: clockOrigin(),
    now,
    memory,
    later,
    leave: channel.leave,
    exit: channel.exit,
  });
  channel.beforeClose?.(() => runtime.close());
  afterInitialOutput(() => runtime.start());
  return sent.reportsHeapLimit ? heapLimitMb() : undefined;
}
