import type { WorkerPool } from 'rearguard';
import { type HostsOf, natsPool, serveWorkers, type WorkerHost } from 'rearguard/nats';
import { expectTypeOf } from 'vitest';

const worker = new URL('./worker.js', import.meta.url);
const server = { connection: 'nats://127.0.0.1:4222', name: 'sums' };
const tasks = [{ a: 1, b: 2 }];

// Task and result are given.
expectTypeOf(natsPool<number, string>({ ...server, scheduler: (from) => [from] })).toEqualTypeOf<WorkerPool<string>>();
// @ts-expect-error: the scheduler gives other tasks
natsPool<number, string>({ ...server, scheduler: () => ['one'] });

// From the worker file.
const name: HostsOf<typeof import('./worker.js')> = 'sums';
expectTypeOf(natsPool({ ...server, name, scheduler: (from) => tasks.slice(from) })).toEqualTypeOf<WorkerPool<string>>();
// @ts-expect-error: the worker file solves { a, b }
natsPool({ ...server, name, scheduler: () => [1] });

// What processResult returns is emitted.
expectTypeOf(
  natsPool({ ...server, name, scheduler: tasks, processResult: (sum, { a }) => sum.length > a }),
).toEqualTypeOf<WorkerPool<boolean>>();
expectTypeOf(
  natsPool({ ...server, scheduler: () => [1], processResult: (result: string, task: number) => task + result.length }),
).toEqualTypeOf<WorkerPool<number>>();

expectTypeOf(serveWorkers({ ...server, worker })).toEqualTypeOf<WorkerHost>();
