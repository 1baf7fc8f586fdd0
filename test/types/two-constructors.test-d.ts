import {
  type OpenPoolOptions,
  openPool,
  type SolveOptions,
  type WorkerOf,
  type WorkerPoolOptions,
  workerPool,
} from 'rearguard';
import type { HostsOf, NatsPoolOptions, OpenNatsPoolOptions, ServeWorkersOptions } from 'rearguard/nats';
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
declare const file: { worker: WorkerOf<File>; name: HostsOf<File> };
declare const ofNames: { worker: WorkerOf<Named>; name: HostsOf<Named> };
declare const ofBatches: { worker: WorkerOf<Batch>; name: HostsOf<Batch> };

// Every option has a place: at the controller or at the hosts. But a host has the slots that it announced, and no spare ones.
// And tasks wait for hosts without a limit.
type OfHosts = keyof ServeWorkersOptions | 'spareWorkers' | 'outageTimeout';
expectTypeOf<Exclude<keyof WorkerPoolOptions<1, 2>, keyof NatsPoolOptions<1, 2> | OfHosts>>().toBeNever();
expectTypeOf<Exclude<keyof OpenPoolOptions, keyof OpenNatsPoolOptions | OfHosts>>().toBeNever();

declare const options: SolveOptions<number, string, Date> & Pick<WorkerPoolOptions<number, string>, 'scheduler'>;
expectTypeOf(natsPool({ ...where, ...options })).toEqualTypeOf(workerPool({ worker, ...options }));

const sums = { scheduler: [{ a: 1, b: 2 }], ordered: true };
expectTypeOf(natsPool({ ...where, name: file.name, ...sums, key: ({ a }) => a })).toEqualTypeOf(
  workerPool({ worker: file.worker, ...sums }),
);

const sizes = { scheduler: ['one'], solver: 'size' as const };
expectTypeOf(natsPool({ ...where, name: ofNames.name, ...sizes })).toEqualTypeOf(
  workerPool({ worker: ofNames.worker, ...sizes }),
);

expectTypeOf(openNatsPool<number, string>(where)).toEqualTypeOf(openPool<number, string>(worker));
expectTypeOf(openNatsPool({ ...where, name: file.name })).toEqualTypeOf(openPool(file.worker));
expectTypeOf(openNatsPool({ ...where, name: ofNames.name })).toEqualTypeOf(openPool(ofNames.worker));

const window = { size: 2, withinMs: 1 };
expectTypeOf(openNatsPool({ ...where, name: ofBatches.name, window })).toEqualTypeOf(
  openPool(ofBatches.worker, { window }),
);

// @ts-expect-error: it belongs to the hosts
natsPool({ ...where, name: file.name, ...sums, size: 2 });
// @ts-expect-error: the worker file solves { a, b }
openNatsPool({ ...where, name: file.name }).run(1);
