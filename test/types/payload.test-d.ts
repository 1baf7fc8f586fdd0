import { createPool, type Outcome, type PoolObservable, pullFrom, solveWith, withPayload, workerPool } from 'rearguard';
import type { NatsQueue, QueueMessage } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { expectTypeOf } from 'vitest';

interface Message {
  readonly data: string;
  ack(): void;
}
declare const messages$: Observable<Message>;
const length = inlineWorker((text: string) => text.length);
const pool = createPool(length);

// The solver receives the payload, and every option the message.
const acknowledged$ = workerPool({
  scheduler: messages$,
  worker: withPayload(length, ({ data }: Message) => data),
  processResult: (count, { data }) => data.length === count,
  onOutcome: (outcome) => void expectTypeOf(outcome).toEqualTypeOf<Outcome<Message, number>>(),
});
expectTypeOf(acknowledged$).toEqualTypeOf<PoolObservable<boolean>>();

// In a pipe, the type of the message is inferred.
for (const target of [length, pool]) {
  const lengths$ = messages$.pipe(
    solveWith(
      withPayload(target, ({ data }) => data),
      { onOutcome: ({ task }) => task.ack() },
    ),
  );
  expectTypeOf(lengths$).toEqualTypeOf<Observable<number>>();
}

// @ts-expect-error: the message itself would reach the solver
messages$.pipe(solveWith(pool));
// @ts-expect-error: the solver takes strings
withPayload(pool, ({ data }: Message) => data.length);

// A NATS queue adapts the worker itself.
declare const texts: NatsQueue<string>;
declare const dates: NatsQueue<Date>;
const consumed$ = workerPool({
  ...texts.consume(length),
  key: (message) => expectTypeOf(message).toEqualTypeOf<QueueMessage<string>>(),
});
expectTypeOf(consumed$).toEqualTypeOf<PoolObservable<number>>();
const { scheduler, worker, onOutcome } = texts.consume(pool);
expectTypeOf(pullFrom(scheduler).pipe(solveWith(worker, { onOutcome }))).toEqualTypeOf<Observable<number>>();
// @ts-expect-error: the solver takes strings
dates.consume(length);
