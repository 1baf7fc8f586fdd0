import {
  createPool,
  type Outcome,
  type PausableObservable,
  type PoolObservable,
  pullFrom,
  solveWith,
  workerPool,
} from 'rearguard';
import { exposeSolvers } from 'rearguard/worker';
import { lastValueFrom, type Observable, of, toArray } from 'rxjs';
import { expectTypeOf } from 'vitest';

interface Message {
  readonly data: string;
  ack(): void;
}
declare const messages: AsyncIterable<Message>;
declare const message: Message;
const length = (text: string): number => text.length;
const pool = createPool(length);
const named = createPool(exposeSolvers({ length }));

// The solver gets the payload, and every option the message.
const acknowledged = workerPool({
  scheduler: messages,
  worker: length,
  payload: ({ data }) => data,
  processResult: (count, { data }) => data.length === count,
  onOutcome: (outcome) => void expectTypeOf(outcome).toEqualTypeOf<Outcome<Message, number>>(),
});
expectTypeOf(acknowledged).toEqualTypeOf<PoolObservable<boolean>>();
workerPool({
  scheduler: messages,
  worker: new URL('./worker.js', import.meta.url),
  onOutcome: ({ task }) => task.ack(),
  payload: ({ data }) => data,
});
expectTypeOf(
  pullFrom(messages).pipe(solveWith(pool, { payload: ({ data }) => data, onOutcome: ({ task }) => task.ack() })),
).toEqualTypeOf<PausableObservable<number>>();
expectTypeOf(pool.outcomes(messages, { payload: ({ data }) => data })).toEqualTypeOf<
  PausableObservable<Outcome<Message, number>>
>();
expectTypeOf(pullFrom(pullFrom(messages).pipe(solveWith(pool, { payload: ({ data }) => data })))).toEqualTypeOf<
  AsyncIterableIterator<number>
>();
expectTypeOf(
  lastValueFrom(pullFrom(messages).pipe(solveWith(pool, { ordered: true, payload: ({ data }) => data }), toArray())),
).toEqualTypeOf<Promise<number[]>>();
expectTypeOf(pool.transform({ payload: ({ data }: Message) => data })).toEqualTypeOf<
  TransformStream<Message, number>
>();
expectTypeOf(
  pullFrom(messages).pipe(solveWith(named, { solver: 'length', payload: ({ data }) => data })),
).toEqualTypeOf<PausableObservable<number>>();
expectTypeOf(of(message).pipe(solveWith(pool, { payload: ({ data }) => data }))).toEqualTypeOf<Observable<number>>();
const inPipe$ = of(message).pipe(
  solveWith(length, { size: 2, payload: ({ data }) => data, onOutcome: ({ task }) => task.ack() }),
);
expectTypeOf(inPipe$).toEqualTypeOf<Observable<number>>();

// @ts-expect-error without a payload, the message itself would reach the solver
pullFrom(messages).pipe(solveWith(pool));
// @ts-expect-error the payload is not what the solver takes
pullFrom(messages).pipe(solveWith(pool, { payload: ({ data }) => data.length }));
// @ts-expect-error the payload is not what the solver takes
workerPool({ scheduler: messages, worker: length, payload: ({ data }) => data.length });
