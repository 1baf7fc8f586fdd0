import {
  createPool,
  namedSolver,
  type Pool,
  type PoolObservable,
  solveWith,
  spreadArgs,
  type WorkerOf,
  withPayload,
  workerPool,
} from 'rearguard';
import type { SolverModule } from 'rearguard/worker';
import { type Observable, of } from 'rxjs';
import { expectTypeOf } from 'vitest';

const url = new URL('./plain.js', import.meta.url);
declare function workerOf<M>(): WorkerOf<M>;

// A plain module offers its default function and its named ones.
const worker: WorkerOf<typeof import('./plain.js')> = url;
const pool = createPool(worker);
expectTypeOf(pool.run('a')).toEqualTypeOf<Promise<number>>();
expectTypeOf(pool.solver('negate').run(1)).toEqualTypeOf<Promise<number>>();
expectTypeOf(pool.solver('later').run(true)).toEqualTypeOf<Promise<string>>();
expectTypeOf<Parameters<typeof pool.solver>[0]>().toEqualTypeOf<'add' | 'negate' | 'later'>();
expectTypeOf(workerPool({ scheduler: ['a'], worker, processResult: (n) => [n] })).toEqualTypeOf<
  PoolObservable<number[]>
>();
expectTypeOf(of(true).pipe(solveWith(namedSolver(worker, 'later')))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of('a').pipe(solveWith(pool))).toEqualTypeOf<Observable<number>>();
// @ts-expect-error: it needs spreadArgs
void pool.solver('add').run([1, 2]);

// With `spreadArgs`, each task is the tuple of the arguments.
const spread = createPool(spreadArgs(worker));
expectTypeOf(spread.solver('add').run([1, 2])).toEqualTypeOf<Promise<number>>();
expectTypeOf(spread.run(['a'])).toEqualTypeOf<Promise<number>>();
expectTypeOf(of([1] as const).pipe(solveWith(spread.solver('negate')))).toEqualTypeOf<Observable<number>>();
// @ts-expect-error: it takes a tuple
void spread.solver('negate').run(1);
// @ts-expect-error: an argument is missing
void spread.solver('add').run([1]);

const add: WorkerOf<(a: number, b: number) => string> = url;
declare const pairs$: Observable<[number, number]>;
expectTypeOf(createPool(spreadArgs(add)).run([1, 2])).toEqualTypeOf<Promise<string>>();
expectTypeOf(workerPool({ scheduler: [[1, 2]], worker: spreadArgs(add), key: ([a]) => a.toFixed() })).toEqualTypeOf<
  PoolObservable<string>
>();
expectTypeOf(pairs$.pipe(solveWith(spreadArgs(add)))).toEqualTypeOf<Observable<string>>();
workerPool({
  scheduler: ['a'],
  worker: withPayload(spreadArgs(add), (text: string): [number, number] => [text.length, 1]),
});
// @ts-expect-error: it needs spreadArgs
void createPool(add).run([1, 2]);
// @ts-expect-error: it needs spreadArgs
workerPool({ scheduler: [[1, 2]], worker: add });
// @ts-expect-error: it needs spreadArgs
pairs$.pipe(solveWith(add));
// An optional parameter does not require `spreadArgs`.
expectTypeOf(createPool(workerOf<(n: number, radix?: number) => string>())).toExtend<Pool<number, string>>();

// A promise of a handler, and the forms of CommonJS.
type Length = (text: string) => number;
expectTypeOf(createPool(workerOf<{ default: Promise<Length> }>())).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(workerOf<Promise<Length>>())).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(workerOf<{ default: { default: Length } }>())).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(workerOf<Length & { twice: Length }>()).solver('twice').run('a')).toEqualTypeOf<
  Promise<number>
>();
expectTypeOf(createPool(workerOf<{ default: { twice: Length } }>()).solver('twice').run('a')).toEqualTypeOf<
  Promise<number>
>();
// A file without declarations.
// biome-ignore lint/suspicious/noExplicitAny: that is the type of such a file
expectTypeOf(createPool(workerOf<any>())).toEqualTypeOf<Pool<unknown, unknown>>();

// The argument of `expose`. These two have the shapes that threads.js and observable-fns declare.
declare const transferable: unique symbol;
interface TransferDescriptor<T> {
  [transferable]: true;
  send: T;
  transferables: ArrayBuffer[];
}
interface SmallObservable<T> {
  subscribe(onNext: (value: T) => void, onError?: (error: unknown) => void): { unsubscribe(): void };
  subscribe(observer: { next?(value: T): void; complete?(): void }): { unsubscribe(): void };
}
interface Exposed {
  count(to: number): SmallObservable<number>;
  letters(text: string): Observable<string>;
  bytes(size: number): Promise<TransferDescriptor<ArrayBuffer>>;
  chunks(size: number): SmallObservable<TransferDescriptor<ArrayBuffer>>;
  mail(to: string): { send: boolean; transferables: string[] };
  reset(): void;
}
const exposed = createPool(workerOf<Exposed>());
expectTypeOf(of(1).pipe(solveWith(exposed.solver('count')))).toEqualTypeOf<Observable<number>>();
expectTypeOf(of('a').pipe(solveWith(exposed.solver('letters')))).toEqualTypeOf<Observable<string>>();
expectTypeOf(exposed.solver('bytes').run(1)).toEqualTypeOf<Promise<ArrayBuffer>>();
expectTypeOf(of(1).pipe(solveWith(exposed.solver('chunks')))).toEqualTypeOf<Observable<ArrayBuffer>>();
expectTypeOf(exposed.solver('mail').run('a')).toEqualTypeOf<Promise<{ send: boolean; transferables: string[] }>>();
expectTypeOf(exposed.solver('reset').run(undefined)).toEqualTypeOf<Promise<void>>();
// @ts-expect-error: no solver
void exposed.run(1);

// A file that calls `exposeSolver` may use `Transfer` too.
type Allocate = SolverModule<number, TransferDescriptor<ArrayBuffer>>;
expectTypeOf(createPool(workerOf<Allocate>()).run(1)).toEqualTypeOf<Promise<ArrayBuffer>>();
