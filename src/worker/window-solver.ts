import type { BatchContext, BatchSolverModule, SolveBatch } from '../base/contract/batch-solver.js';
import type { SolverHooks, SolverModule } from '../base/contract/solver.js';
import type { TransferList } from '../base/contract/transfer-list.js';
import { isThenable } from '../base/interop/is-thenable.js';
import { snapshot, toMove } from '../base/serialization/pack-values.js';
import { decodeWith } from '../base/serialization/serializer.js';
import type { WindowAnswer } from '../base/wire/worker-frames.js';
import type { RunningTask } from './task-context.js';
import { encoded, snapshotResult, transfer, unwrapTransfer } from './transfer.js';

/** Adapts a batch solver to the runtime of a worker, to which a window is one task with one result. */
export function windowSolver<T, R>(
  solveBatch: SolveBatch<T, R>,
  hooks: SolverHooks,
): BatchSolverModule<T, R> & SolverModule<unknown, unknown> {
  return {
    solveBatch,
    hooks,
    offer: 'batch',
    solve(tasks, context) {
      const window = context as RunningTask;
      const count = (tasks as T[]).length;
      // The window has travelled as one value, but its tasks share nothing.
      const own = (tasks as T[]).map((task) => decodeWith(window.worker.serializer, snapshot('task', task, {})) as T);
      const results = solveBatch(own, batchContext(window, count));
      const answer = (given: unknown) => {
        const entries = entriesOf(given, count, window);
        return entries.some(isThenable) ? Promise.all(entries).then(answerOf) : answerOf(entries as Entry[]);
      };
      return isThenable(results) ? Promise.resolve(results).then(answer) : answer(results);
    },
  };
}

function batchContext(window: RunningTask, count: number): BatchContext & Pick<RunningTask, 'carried'> {
  const { ids, attempts } = window.frame;
  return {
    get signal() {
      return window.signal;
    },
    get aborted() {
      return window.aborted;
    },
    workerId: window.workerId,
    carried: window.carried,
    report: window.report,
    recycleWorker: window.recycleWorker,
    taskIds: typeof ids === 'number' ? Array.from({ length: count }, (_, at) => ids + at) : ids,
    attempts: attempts ?? new Array<number>(count).fill(1),
    enqueue(task, parent) {
      if (Number.isInteger(parent) && parent >= 0 && parent < count)
        return window.addChild([parent, window.copyChild(task)]);
      throw new RangeError(`enqueue(task, parent): parent must be a position from 0 to ${count - 1}: got ${parent}`);
    },
  };
}

/** The outcome of one task of a window, as it was when it was handed over. */
interface Entry {
  readonly value: unknown;
  readonly isFailed: boolean;
  readonly moved: TransferList;
}

/** Copies the results. One that is a promise, as `tasks.map(async …)` returns it, is copied when it settles. */
function entriesOf(results: unknown, count: number, window: RunningTask): (Entry | Promise<Entry>)[] {
  if (!Array.isArray(results) || results.length !== count) {
    const got = Array.isArray(results) ? `one of length ${results.length}` : typeof results;
    const error = new TypeError(
      `a batch solver must return an array of length ${count}, one result for each task: got ${got}`,
    );
    // Not thrown: the solver has done its work, and would do it again in halves.
    return new Array<Entry>(count).fill(failureOf(error, window));
  }
  // Results may be views of one buffer. That is moved only if no other result needs it, or may yet.
  const moved = results.flatMap((result) => toMove(unwrapTransfer(result)?.list) ?? []);
  const movesBuffers = new Set(moved).size === moved.length && !results.some(isThenable);
  const entryOf = (result: unknown): Entry => {
    if (isError(result)) return failureOf(result, window);
    const { value, list = [] } = unwrapTransfer(result) ?? { value: result };
    try {
      const wanted = transfer(value, movesBuffers ? list : list.filter((item) => !('byteLength' in item)));
      const copy = snapshotResult('result', wanted, window.worker);
      const wrapped = unwrapTransfer(copy);
      return { value: wrapped ? wrapped.value : copy, isFailed: false, moved: wrapped?.list ?? [] };
    } catch (error) {
      return failureOf(error, window);
    }
  };
  const rejected = (cause: unknown): Entry =>
    failureOf(isError(cause) ? cause : new Error('the task was rejected', { cause }), window);
  return Array.from(results, (result) =>
    isThenable(result) ? Promise.resolve(result).then(entryOf, rejected) : entryOf(result),
  );
}

const failureOf = (error: unknown, { worker, lease }: RunningTask): Entry => ({
  value: worker.spoilage.failure(lease, error).encoded,
  isFailed: true,
  moved: [],
});

function answerOf(entries: readonly Entry[]): unknown {
  const values = entries.map(({ value }) => value);
  const failed = entries.flatMap(({ isFailed }, at) => (isFailed ? at : []));
  const answer: WindowAnswer = failed.length > 0 ? { values, failed } : values;
  return encoded(
    answer,
    entries.flatMap(({ moved }) => moved),
  );
}

/** The tag also finds errors of another realm, such as those of Node's own modules under Jest. */
const isError = (value: unknown): boolean =>
  value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
