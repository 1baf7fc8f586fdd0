import {
  createPool,
  namedSolver,
  type Pool,
  solveWith,
  spreadArgs,
  type WorkerOf,
  withPayload,
  workerPool,
} from 'rearguard';
import { remote } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolver, exposeSolvers } from 'rearguard/worker';
import { type Observable, of } from 'rxjs';
import { expectTypeOf } from 'vitest';

declare const Worker: new (url: URL) => { postMessage(data: unknown): void };
const url = new URL('./worker.js', import.meta.url);
const scheduler = ['a'];
const workerData = new Map<string, number>();
const rank = (word: string) => word.length;
const hooks = { setup(_ranks: Map<string, number>) {} };
const solver = exposeSolver(rank, hooks);
const solvers = exposeSolvers({ rank }, hooks);

const file: WorkerOf<{ default: typeof solver }> = url;
const factory: WorkerOf<typeof solver> = () => new Worker(url);
const named: WorkerOf<typeof solvers> = url;
const inline = inlineWorker(rank, hooks);
const adapted = withPayload(namedSolver(named, 'rank'), (word: string) => word);

expectTypeOf(createPool(file, { workerData })).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(of('a').pipe(solveWith(file, { workerData, processResult: (n) => [n] }))).toEqualTypeOf<
  Observable<number[]>
>();
workerPool({ scheduler, worker: adapted, workerData });
createPool(factory, { workerData });
createPool(inline, { workerData });
createPool(solvers, { workerData }).solver('rank');
// The pool has its data already, and so has each remote machine.
solveWith(createPool(file, { workerData }));
expectTypeOf(createPool(remote<typeof solver>({ connection: 'localhost', name: 'ranks' }))).toEqualTypeOf<
  Pool<string, number>
>();

// @ts-expect-error: wrong
createPool(file, { workerData: 42 });
// @ts-expect-error: wrong
createPool(inline, { workerData: undefined });
// @ts-expect-error: wrong
solveWith(factory, { workerData: 42 });
// @ts-expect-error: wrong
workerPool({ scheduler, worker: adapted, workerData: 42 });
// @ts-expect-error: missing
createPool(factory);
// @ts-expect-error: missing
createPool(named, { size: 1 });
// @ts-expect-error: missing
createPool(solvers);
// @ts-expect-error: missing
createPool(inlineWorker({ rank }, hooks));
// @ts-expect-error: missing
solveWith(adapted);
// @ts-expect-error: missing
workerPool({ scheduler, worker: solver });
// @ts-expect-error: the annotation would go unchecked
exposeSolver<string, number>(rank, hooks);

// Without a typed parameter, anything goes.
createPool(url, { workerData: 42 });
createPool(exposeSolver(rank, { setup() {} }), { workerData: 42 });
createPool(exposeSolver(rank, { setup: (_, { workerIndex }) => expectTypeOf(workerIndex).toBeNumber() }));

const optional = exposeSolver(rank, { setup(_mode?: 'fast' | 'exact') {} });
createPool(optional);
createPool(optional, { workerData: 'fast' });
// @ts-expect-error: wrong
createPool(optional, { workerData: 'slow' });

// The setup of a plain module is a hook only if there is data.
const plain: WorkerOf<{ default: typeof rank; setup(path: string, limit?: number): void }> = url;
createPool(plain);
createPool(plain, { workerData: 'ranks.json' });
createPool(spreadArgs(plain), { workerData: ['ranks.json', 10] });
// @ts-expect-error: wrong
createPool(plain, { workerData: 42 });
// @ts-expect-error: wrong
createPool(spreadArgs(plain), { workerData: [10] });
