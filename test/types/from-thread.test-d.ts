import {
  fromProcess,
  fromThread,
  type PoolObservable,
  type ProcessScheduler,
  type ThreadScheduler,
  type WorkerOf,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler, exposeSolver } from 'rearguard/worker';
import { of } from 'rxjs';
import { expectTypeOf } from 'vitest';

const url = new URL('./tasks.js', import.meta.url);
const tasks: WorkerOf<typeof import('./tasks.js')> = url;

// The task and data types are inferred from the scheduler file.
expectTypeOf(fromThread(tasks, { upTo: 3 })).toEqualTypeOf<ThreadScheduler<{ a: number; b: number }>>();
// @ts-expect-error: the scheduler requires { upTo }
fromThread(tasks);
// @ts-expect-error: upTo is a number
fromThread(tasks, { upTo: '3' });

// With an explicit task type, any data is accepted.
expectTypeOf(fromThread<number>(url)).toEqualTypeOf<ThreadScheduler<number>>();
expectTypeOf(fromThread<{ path: string }>(() => new Worker(url), 'any')).toEqualTypeOf<
  ThreadScheduler<{ path: string }>
>();

// Without a thread.
const inline = exposeScheduler(async function* (path: string) {
  yield path.length;
});
expectTypeOf(fromThread(inline, 'path')).toEqualTypeOf<ThreadScheduler<number>>();
// @ts-expect-error: the scheduler requires a path
fromThread(inline, 7);
// @ts-expect-error: the scheduler requires a path
fromThread(inline);
expectTypeOf(fromThread(exposeScheduler(() => ['a', 'b']))).toEqualTypeOf<ThreadScheduler<string>>();
// @ts-expect-error: a solver is not a scheduler
fromThread(exposeSolver((n: number) => n));

// As the scheduler of a pool.
const worker: WorkerOf<typeof import('./worker.js')> = new URL('./worker.js', import.meta.url);
expectTypeOf(
  workerPool({
    scheduler: fromThread(tasks, { upTo: 3 }),
    worker,
  }),
).toEqualTypeOf<PoolObservable<string>>();
// @ts-expect-error: the worker file solves { a, b }
workerPool({ scheduler: fromThread<number>(url), worker });
workerPool({ scheduler: fromThread<number>(url), worker: inlineWorker((n: number) => n) });
// @ts-expect-error: the solver takes strings
workerPool({ scheduler: fromThread<number>(url), worker: inlineWorker((text: string) => text) });
// In a process.
expectTypeOf(fromProcess(tasks, { upTo: 3 })).toEqualTypeOf<ProcessScheduler<{ a: number; b: number }>>();
expectTypeOf(workerPool({ scheduler: fromProcess(tasks, { upTo: 3 }), worker })).toEqualTypeOf<
  PoolObservable<string>
>();
// @ts-expect-error: the scheduler requires { upTo }
fromProcess(tasks);
// @ts-expect-error: the worker file solves { a, b }
workerPool({ scheduler: fromProcess<number>(url), worker });
// The tasks may come from an Observable.
expectTypeOf(fromThread(exposeScheduler(() => of('a')))).toEqualTypeOf<ThreadScheduler<string>>();
// A file can expose both a scheduler and a solver.
type Both = { tasks: typeof inline; solver: ReturnType<typeof exposeSolver<number, Date>> };
const both: WorkerOf<Both> = url;
declare const imported: WorkerOf<Both>;
expectTypeOf(workerPool({ scheduler: fromThread(imported, 'path'), worker: imported })).toEqualTypeOf<
  PoolObservable<Date>
>();
// @ts-expect-error: the file exposes only a scheduler
workerPool({ scheduler: [1], worker: tasks });
expectTypeOf(workerPool({ scheduler: fromThread(both, 'path'), worker: both })).toEqualTypeOf<PoolObservable<Date>>();

declare const Worker: new (url: URL) => { postMessage(data: unknown): void };
