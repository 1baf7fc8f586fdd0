import { type OpenPoolOptions, openPool, type SolveOptions, type WorkerPoolOptions, workerPool } from 'rearguard';
import type { NatsPoolOptions, OpenNatsPoolOptions, ServeWorkersOptions } from 'rearguard/nats';
import { natsPool, openNatsPool } from 'rearguard/nats';
import { inlineNats } from 'rearguard/testing';
import { exposeBatchSolver, exposeSolvers } from 'rearguard/worker';
import { expectTypeOf } from 'vitest';

const worker = new URL('./worker.js', import.meta.url);
const where = { connection: inlineNats(), name: 'sums' };
const named = exposeSolvers({ text: (n: number) => String(n), size: (text: string) => text.length });
const batch = exposeBatchSolver((tasks: readonly number[]) => tasks.map(String));
type File = typeof import('./worker.js');
type Named = { default: typeof named };
type Batch = { default: typeof batch };

// Every option has a place: at the controller or at the hosts. But a host has the slots that it announced, and no spare ones.
// And tasks wait for hosts without a limit.
type OfHosts = keyof ServeWorkersOptions | 'spareWorkers' | 'outageTimeout';
expectTypeOf<Exclude<keyof WorkerPoolOptions<1, 2>, keyof NatsPoolOptions<1, 2> | OfHosts>>().toBeNever();
expectTypeOf<Exclude<keyof OpenPoolOptions, keyof OpenNatsPoolOptions | OfHosts>>().toBeNever();

declare const options: SolveOptions<number, string, Date> & Pick<WorkerPoolOptions<number, string>, 'scheduler'>;
expectTypeOf(natsPool({ ...where, ...options })).toEqualTypeOf(workerPool({ worker, ...options }));

const sums = { scheduler: [{ a: 1, b: 2 }], ordered: true };
expectTypeOf(natsPool<File>({ ...where, ...sums, key: ({ a }) => a })).toEqualTypeOf(
  workerPool<File>({ worker, ...sums }),
);

const sizes = { scheduler: ['one'], solver: 'size' as const };
expectTypeOf(natsPool<Named, 'size'>({ ...where, ...sizes })).toEqualTypeOf(
  workerPool<Named, 'size'>({ worker, ...sizes }),
);

expectTypeOf(openNatsPool<number, string>(where)).toEqualTypeOf(openPool<number, string>(worker));
expectTypeOf(openNatsPool<File>(where)).toEqualTypeOf(openPool<File>(worker));
expectTypeOf(openNatsPool<Named>(where)).toEqualTypeOf(openPool<Named>(worker));

const window = { size: 2, withinMs: 1 };
expectTypeOf(openNatsPool<Batch>({ ...where, window })).toEqualTypeOf(openPool<Batch>(worker, { window }));

// @ts-expect-error: it belongs to the hosts
natsPool<File>({ ...where, ...sums, size: 2 });
// @ts-expect-error: the worker file solves { a, b }
openNatsPool<File>(where).run(1);
