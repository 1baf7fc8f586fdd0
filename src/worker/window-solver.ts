import type { BatchContext, BatchSolverModule, SolveBatch } from '../contract/batch-solver.js';
import type { SolverHooks, SolverModule } from '../contract/solver.js';
import type { TransferList } from '../contract/transfer-list.js';
import { isThenable } from '../interop/is-thenable.js';
import { encodeError } from '../wire/encode-error.js';
import type { WindowAnswer } from '../wire/worker-frames.js';
import type { RunningTask } from './task-context.js';
import { transfer, unwrapTransfer } from './transfer.js';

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
      // The solver may change its array.
      const count = (tasks as T[]).length;
      const results = solveBatch(tasks as T[], batchContext(window, count));
      const answer = (given: unknown) =>
        Array.isArray(given) && given.some(isThenable)
          ? Promise.all(given.map(resultOrError)).then((settled) => answerOf(settled, count))
          : answerOf(given, count);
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
    taskIds: typeof ids === 'number' ? Array.from({ length: count }, (_, at) => ids + at) : ids,
    attempts: attempts ?? new Array<number>(count).fill(1),
    enqueue(task, parent) {
      if (Number.isInteger(parent) && parent >= 0 && parent < count) return window.enqueue([parent, task]);
      throw new RangeError(`enqueue(task, parent): parent must be a position from 0 to ${count - 1}: got ${parent}`);
    },
  };
}

/** Awaits the result of one task, as `tasks.map(async …)` returns it. If it rejects, only that task fails. */
const resultOrError = (result: unknown): Promise<unknown> =>
  Promise.resolve(result).catch((cause) => (isError(cause) ? cause : new Error('the task was rejected', { cause })));

function answerOf(results: unknown, count: number): WindowAnswer {
  if (!Array.isArray(results) || results.length !== count) {
    const got = Array.isArray(results) ? `one of length ${results.length}` : typeof results;
    const error = new TypeError(
      `a batch solver must return an array of length ${count}, one result for each task: got ${got}`,
    );
    // Not thrown: the solver has done its work, and would do it again one by one.
    return answerOf(new Array<Error>(count).fill(error), count);
  }
  const failed: number[] = [];
  const lists: TransferList[] = [];
  const values = Array.from(results, (result: unknown, at) => {
    if (isError(result)) {
      failed.push(at);
      return encodeError(result);
    }
    const moved = unwrapTransfer(result);
    if (moved) lists.push(moved.list);
    return moved ? moved.value : result;
  });
  // Results may be views of one buffer, which must be listed only once.
  return transfer(failed.length > 0 ? { values, failed } : values, [...new Set(lists.flat())]);
}

/** The tag also finds errors of another realm, such as those of Node's own modules under Jest. */
const isError = (value: unknown): boolean =>
  value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
