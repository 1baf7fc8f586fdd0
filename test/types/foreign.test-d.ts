import { createPool, type Pool, type PoolObservable, solveWith, type WorkerOf, workerPool } from 'rearguard';
import { type Observable, of } from 'rxjs';
import { expectTypeOf } from 'vitest';

const url = new URL('./plain.js', import.meta.url);
declare function workerOf<M>(): WorkerOf<M>;

// A plain module offers its default function and its named ones.
const worker: WorkerOf<typeof import('./plain.js')> = url;
const pool = createPool(worker);
expectTypeOf(pool.run('a')).toEqualTypeOf<Promise<number>>();
expectTypeOf(pool.call.negate(1)).toEqualTypeOf<Promise<number>>();
expectTypeOf(pool.call.later(true)).toEqualTypeOf<Promise<string>>();
expectTypeOf<keyof typeof pool.call>().toEqualTypeOf<'add' | 'negate' | 'later'>();
expectTypeOf(workerPool({ scheduler: ['a'], worker, processResult: (n) => [n] })).toEqualTypeOf<
  PoolObservable<number[]>
>();
expectTypeOf(of(true).pipe(solveWith(worker, { solver: 'later' }))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of('a').pipe(solveWith(pool))).toEqualTypeOf<Observable<number>>();
// @ts-expect-error: it needs spread
void pool.call.add([1, 2]);

// With `spread`, each task is the tuple of the arguments.
const spread = createPool(worker, { spread: true });
expectTypeOf(spread.call.add([1, 2])).toEqualTypeOf<Promise<number>>();
expectTypeOf(spread.run(['a'])).toEqualTypeOf<Promise<number>>();
expectTypeOf(spread.map([[1]], { solver: 'negate' })).toEqualTypeOf<Promise<number[]>>();
// @ts-expect-error: it takes a tuple
void spread.call.negate(1);
// @ts-expect-error: one is missing
void spread.call.add([1]);

const add: WorkerOf<(a: number, b: number) => string> = url;
declare const pairs$: Observable<[number, number]>;
expectTypeOf(createPool(add, { spread: true }).run([1, 2])).toEqualTypeOf<Promise<string>>();
expectTypeOf(workerPool({ scheduler: [[1, 2]], worker: add, key: ([a]) => a.toFixed(), spread: true })).toEqualTypeOf<
  PoolObservable<string>
>();
expectTypeOf(pairs$.pipe(solveWith(add, { spread: true }))).toEqualTypeOf<Observable<string>>();
workerPool({ scheduler: ['a'], worker: add, spread: true, payload: (text): [number, number] => [text.length, 1] });
// @ts-expect-error: it needs spread
createPool(add);
// @ts-expect-error: it needs spread
workerPool({ scheduler: [[1, 2]], worker: add, spread: false });
// @ts-expect-error: it needs spread
pairs$.pipe(solveWith(add));
void createPool(worker, { spread: undefined }).run('a');
createPool<string, number>(url, { spread: undefined });
// A parameter that is optional does not need it.
expectTypeOf(createPool(workerOf<(n: number, radix?: number) => string>())).toEqualTypeOf<Pool<number, string>>();

// A promise of a handler, and the forms of CommonJS.
type Length = (text: string) => number;
expectTypeOf(createPool(workerOf<{ default: Promise<Length> }>())).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(workerOf<Promise<Length>>())).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(workerOf<{ default: { default: Length } }>())).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(workerOf<Length & { twice: Length }>()).call.twice('a')).toEqualTypeOf<Promise<number>>();
expectTypeOf(createPool(workerOf<{ default: { twice: Length } }>()).call.twice('a')).toEqualTypeOf<Promise<number>>();
// A file without declarations.
// biome-ignore lint/suspicious/noExplicitAny: that is the type of such a file
expectTypeOf(createPool(workerOf<any>())).toEqualTypeOf<Pool<unknown, unknown>>();

// What `expose` gets. These two have the shapes that threads.js and observable-fns declare.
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
expectTypeOf(exposed.map([1], { solver: 'count' })).toEqualTypeOf<Promise<number[]>>();
expectTypeOf(exposed.map(['a'], { solver: 'letters' })).toEqualTypeOf<Promise<string[]>>();
expectTypeOf(exposed.call.bytes(1)).toEqualTypeOf<Promise<ArrayBuffer>>();
expectTypeOf(exposed.map([1], { solver: 'chunks' })).toEqualTypeOf<Promise<ArrayBuffer[]>>();
expectTypeOf(exposed.call.mail('a')).toEqualTypeOf<Promise<{ send: boolean; transferables: string[] }>>();
expectTypeOf(exposed.call.reset(undefined)).toEqualTypeOf<Promise<void>>();
// @ts-expect-error: no solver
void exposed.run(1);
