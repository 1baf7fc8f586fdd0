// Submits tasks to a pool, and checks that each has exactly one outcome.

import { setTimeout as pause } from 'node:timers/promises';
import { lastValueFrom } from 'rxjs';
import { pullFrom, solveWith } from '../../../dist/node/index.js';
import { SIZE } from './harness.mjs';

/** The pool counts as hung after this long without an outcome. */
const STALL_MS = 30_000;
/** The time allowed for all workers to recover. */
const RECOVERY_TIMEOUT_MS = 330_000;
const CALLERS = 64;

export const RETRY = 2;

/** The ways to hand tasks to a pool, as options of a stream. `run` makes a call for each task. */
export const MODES = { run: undefined, stream: {}, ordered: { ordered: true }, keyed: { key: ({ id }) => id % 37 } };

export function check(holds, violation) {
  if (!holds) throw new Error(violation);
}

/** The messages of an error and of its causes. */
export const textOf = (error) => (error ? `${error}${error.cause ? ` ← ${textOf(error.cause)}` : ''}` : '');

/**
 * Runs `count` tasks. Rejects if the pool hangs, or if an outcome is missing, doubled, wrong or too early.
 *
 * @param {object} harness
 * @param {object} job
 * @param {number} job.count
 * @param {keyof typeof MODES} [job.mode]
 * @param {number} [job.retry]
 * @param {(n: number) => object | undefined} [job.taskAt] what the nth task does, from 0: see the worker
 * @param {(settled: number) => void} [job.onSettled] is called after each outcome
 * @returns {Promise<{ failures: Map<number, Error>, workers: Set<string> }>} the errors by n, and who gave results
 */
export async function runTasks(harness, { count, mode = 'run', retry, taskAt, onSettled }) {
  const { pool, tally } = harness;
  const first = tally.calls;
  tally.calls += count;
  const seen = new Uint8Array(count);
  const failures = new Map();
  const workers = new Set();
  let settled = 0;
  let stall;
  const stalled = new Promise((_, reject) => {
    stall = setTimeout(() => reject(new Error(`hangs after ${settled} of ${count}: ${harness.status}`)), STALL_MS);
  });

  const record = ({ task, status, value, error, reason }) => {
    const n = task.id - first;
    check(seen[n]++ === 0, `task ${n} has a second outcome`);
    check(status !== 'cancelled', `task ${n} was cancelled: ${textOf(reason)}`);
    check(mode !== 'ordered' || n === settled, `task ${n} arrived at position ${settled}`);
    tally[status]++;
    if (status === 'failed') failures.set(n, error);
    else {
      check(value.id === task.id, `task ${n} has the result of task ${value.id - first}`);
      check(!value.isEarly, `task ${n} ran again before the ${task.waitMs} ms that it had asked for`);
      workers.add(value.by);
    }
    stall.refresh();
    settled++;
    onSettled?.(settled);
  };
  const tasks = (function* () {
    // Some tasks take time, so that a worker that fails at once is the one that is free.
    for (let n = 0; n < count; n++) yield { id: first + n, ms: n % 50 === 0 ? 1 : 0, ...taskAt?.(n) };
  })();
  const caller = async () => {
    for (const task of tasks) {
      const outcome = await pool.run(task, { retry }).then(
        (value) => ({ task, status: 'done', value }),
        (error) => ({ task, status: 'failed', error }),
      );
      record(outcome);
    }
  };

  const ended =
    mode === 'run'
      ? Promise.all(Array.from({ length: CALLERS }, caller))
      : lastValueFrom(pullFrom(tasks).pipe(solveWith(pool, { ...MODES[mode], retry, onOutcome: record })), {
          defaultValue: undefined,
        });
  await Promise.race([ended, stalled]).finally(() => clearTimeout(stall));
  check(settled === count, `${count - settled} of ${count} tasks have no outcome`);
  return { failures, workers };
}

/** Checks that the tasks with these numbers have failed, and no others. */
export function expectFailures({ failures }, expected = []) {
  const others = [...failures].filter(([n]) => !expected.includes(n));
  const [n, error] = others[0] ?? [];
  check(others.length === 0, `${others.length} good tasks failed, first task ${n}: ${textOf(error)}`);
  const succeeded = expected.filter((each) => !failures.has(each));
  check(succeeded.length === 0, `tasks ${succeeded} have not failed`);
}

/** Polls `findProblem` until it reports no problem. */
export async function eventually(findProblem) {
  const until = performance.now() + RECOVERY_TIMEOUT_MS;
  let pauseMs = 10;
  for (let problem = await findProblem(); problem; problem = await findProblem()) {
    check(performance.now() < until, `after ${RECOVERY_TIMEOUT_MS / 1_000} s, ${problem}`);
    await pause(pauseMs);
    pauseMs = Math.min(400, 1.5 * pauseMs);
  }
}

/** Waits until the pool has recovered: in one round of slow calls, all `size` workers respond and no call fails. */
export function waitUntilHealthy(harness, size = SIZE) {
  const count = 2 * size * harness.shape.concurrencyPerWorker;
  return eventually(async () => {
    // The pool keeps a broken worker until it asks to be replaced.
    const { failures, workers } = await runTasks(harness, { count, taskAt: () => ({ ms: 10, checksHealth: true }) });
    if (failures.size > 0) return `calls still fail: ${textOf([...failures.values()][0])}`;
    return workers.size !== size && `${workers.size} workers answer instead of ${size}: ${harness.status}`;
  });
}
