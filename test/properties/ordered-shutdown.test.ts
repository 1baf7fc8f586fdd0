// An application that stores the offset of its last outcome can resume only if no earlier outcome is missing.
import * as fc from 'fast-check';
import { createPool, drainOnSignals, pullFrom, type SolveOptions, solveWith, workerPool } from 'rearguard';
import type { Observable } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { expectEnd, typedFixture } from '../support/pools.js';
import { runs, runsMs } from '../support/property-runs.js';
import { emitSignal } from '../support/signals.js';

interface Task {
  readonly id: number;
  readonly ms: number;
  readonly fails: boolean;
  readonly key: number;
}

type Options = SolveOptions<Task, number>;
type Waiting = 'finish' | 'cancel';

/** A stream, the pool that solves it, and the function that stops it. */
interface Job {
  readonly results$: Observable<number>;
  readonly pool: Parameters<typeof expectEnd>[0];
  stop(): unknown;
}

const worker = typedFixture<Task, number>('uneven.worker.mjs');
const POOL_OPTIONS = { size: 2, queueCapacity: 8 };

const poolOf = (tasks: Task[], options: Options) =>
  workerPool({ ...POOL_OPTIONS, ...options, worker, scheduler: tasks });

function closed(tasks: Task[], options: Options, waiting: Waiting): Job {
  const pool = createPool(worker, POOL_OPTIONS);
  return { results$: pullFrom(tasks).pipe(solveWith(pool, options)), pool, stop: () => pool.close({ waiting }) };
}

function drained(tasks: Task[], options: Options, waiting: Waiting): Job {
  const pool$ = poolOf(tasks, options);
  return { results$: pool$, pool: pool$, stop: () => pool$.drain({ waiting }) };
}

function signalled(tasks: Task[], options: Options, waiting: Waiting): Job {
  const pool$ = poolOf(tasks, options);
  const stopListening = drainOnSignals(pool$, { signals: ['SIGUSR2'], waiting });
  onTestFinished(stopListening);
  return { results$: pool$, pool: pool$, stop: () => emitSignal('SIGUSR2') };
}

function terminated(tasks: Task[], options: Options): Job {
  const pool$ = poolOf(tasks, options);
  return { results$: pool$, pool: pool$, stop: () => pool$.terminate() };
}

function aborted(tasks: Task[], options: Options): Job {
  const controller = new AbortController();
  const pool$ = poolOf(tasks, { ...options, signal: controller.signal });
  return { results$: pool$, pool: pool$, stop: () => controller.abort() };
}

/** A task that waits for its key is overtaken, so that a stop finds finished tasks behind waiting ones. */
const taskLists = fc
  .array(fc.record({ ms: fc.nat(8), fails: fc.nat(4).map((n) => n === 4), key: fc.nat(2) }), {
    minLength: 12,
    maxLength: 24,
  })
  .map((tasks) => tasks.map((task, id): Task => ({ ...task, id })));

it.each([
  { how: 'close()', start: closed, waiting: 'finish' },
  { how: "close() with waiting: 'cancel'", start: closed, waiting: 'cancel' },
  { how: 'drain()', start: drained, waiting: 'finish' },
  { how: "drain() with waiting: 'cancel'", start: drained, waiting: 'cancel' },
  { how: 'a signal', start: signalled, waiting: 'cancel' },
  { how: "a signal with waiting: 'finish'", start: signalled, waiting: 'finish' },
  { how: 'terminate()', start: terminated, waiting: undefined },
  { how: 'an abort', start: aborted, waiting: undefined },
] as const)(
  'after $how, the outcomes of an ordered stream are a prefix of its input',
  async ({ start, waiting }) => {
    const { exitCode } = process;
    onTestFinished(() => {
      process.exitCode = exitCode;
    });
    const property = fc.asyncProperty(taskLists, fc.integer({ min: 3, max: 10 }), async (tasks, startsBeforeStop) => {
      const delivered: number[] = [];
      let cancelled: number[] = [];
      let starts = 0;
      const options: Options = {
        ordered: true,
        key: ({ key }) => key,
        deadLetters: ({ task }) => void delivered.push(task.id),
        onProgress: () => void (++starts === startsBeforeStop && job.stop()),
        onInterrupted({ cancelledTasks }) {
          cancelled = (cancelledTasks as Task[]).map(({ id }) => id);
        },
      };
      const job = start(tasks, options, waiting ?? 'cancel');
      const ended = job.results$.forEach((id) => void delivered.push(id));
      // Only a graceful shutdown has the option `waiting`. The other two end the stream with an error.
      await (waiting ? ended : ended.catch(() => undefined));
      const { pulled } = await expectEnd(job.pool);

      const ids = tasks.map(({ id }) => id);
      expect(starts).toBeGreaterThanOrEqual(startsBeforeStop);
      expect(delivered).toEqual(ids.slice(0, delivered.length));
      if (waiting) expect([...delivered, ...cancelled].slice(0, pulled)).toEqual(ids.slice(0, pulled));
    });
    await fc.assert(property, runs(60));
  },
  runsMs(120_000),
);
