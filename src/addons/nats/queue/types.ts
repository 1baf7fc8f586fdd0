import type { MsgHdrs } from '@nats-io/transport-node';
import type { Observable } from 'rxjs';
import type { Outcome } from '../../../base/types/outcome.js';
import type { Scheduler } from '../../../base/types/scheduler.js';
import type { WorkerSource } from '../../../base/types/worker-source.js';
import type { Pool } from '../../../pool/extension.js';
import type { NatsOptions } from '../options.js';

/** Converts tasks to and from message bodies. Both functions are synchronous. A msgpackr `Packr` is a valid codec. */
export interface QueueCodec<T> {
  /** Returns the body. A string is sent as UTF-8. If it throws, `add` rejects. */
  encode(task: T): Uint8Array | string;
  /** Returns the task. `body` is a copy with a buffer of its own. If it throws, the message becomes a dead letter. */
  decode(body: Uint8Array): T;
}

/** Options of `createNatsQueue`. An option given as `undefined` means its default. */
export interface NatsQueueOptions<T = unknown> extends NatsOptions {
  /** Milliseconds until the tasks of an unresponsive process are redelivered, at least 500. It does not limit how long a task runs, and applies only when the JetStream consumer is created. Default 10,000. */
  readonly ackWait?: number | undefined;
  /** How often a task may crash its consumer, or make `processResult`, `mapAsync` or a `for await` loop throw, before it becomes a dead letter: an integer of at least 2. From this delivery on, it runs alone, so that no other task is blamed. Attempts under `retry` do not count, and a drain or cancellation never creates a dead letter. Default 5. */
  readonly maxDeliveries?: number | undefined;
  /** How tasks are serialized. Default: JSON in UTF-8, and a `TypeError` for a value that JSON would change. */
  readonly codec?: QueueCodec<T> | undefined;
  /** The stream of the tasks. If it exists, it is used as it is. Default `RG_<name>_TASKS`. */
  readonly stream?: string | undefined;
  /**
   * The subject to which tasks are published: one that the stream stores. A consumer that is created here is filtered
   * to this subject. Default `rg.<name>.tasks`.
   */
  readonly subject?: string | undefined;
  /** The durable consumer. If it exists, it is used as it is: it must be a pull consumer with explicit acknowledgements and no `max_deliver`, and must not filter `subject` out. Default `workers`. */
  readonly consumer?: string | undefined;
}

/** A queue message, as passed to the callbacks in a pool's options. The solver receives only `data`. */
export interface QueueMessage<T> {
  /** The task. */
  readonly data: T;
  /** The subject to which it was published. */
  readonly subject: string;
  /** Its sequence number in the stream, starting at 1. It is the same for each delivery. */
  readonly sequence: number;
  /** The number of times that it has been delivered, from 1. This includes retries, and deliveries that were returned unstarted. */
  readonly deliveries: number;
  /** The headers that its publisher gave it. */
  readonly headers: MsgHdrs | undefined;
}

/** Options of `NatsQueue.consume`. */
export interface ConsumeOptions {
  /** Complete once no task is waiting or held by any consumer. If this consumer has unprocessed results, it waits for the others for at most `ackWait`. Default false: wait for more tasks. */
  readonly untilEmpty?: boolean | undefined;
  /** Called for each dead letter that the pool's `deadLetters` option does not see: the message cannot be decoded, or has reached `maxDeliveries`. Default: a process warning, at most three per minute. */
  onRejected?(letter: Pick<QueueDeadLetter<unknown>, 'bytes' | 'error' | 'deliveries'>): void;
}

/** The options that make a pool a consumer of a queue. All three are required. */
export interface QueueConsumer<T, R> {
  /** Fetches the messages. */
  readonly scheduler: Scheduler<QueueMessage<T>>;
  /** The worker or pool, adapted so that its solver receives the `data` of each message. */
  readonly worker: WorkerSource<QueueMessage<T>, R>;
  /** Acknowledges, requeues or dead-letters a message. If you pass your own `onOutcome`, end it with `return consumer.onOutcome(outcome)`. */
  readonly onOutcome: (outcome: Outcome<QueueMessage<T>, R>) => Promise<void> | undefined;
}

/** A message that has failed permanently. It stays on the server until it is retried or removed. */
export interface QueueDeadLetter<T> {
  /** The task; `undefined` if it cannot be decoded. */
  readonly data: T | undefined;
  /** The body of the message. */
  readonly bytes: Uint8Array;
  /** What the solver, the codec, `processResult` or `mapAsync` threw, or a `TaskTimeoutError`, `WorkerLostError` or `ConsumerLostError`. For a `for await` loop, whose error is not visible to the queue, an `AbortError`. The message is truncated to 1,000 characters. */
  readonly error: { readonly name: string; readonly message: string };
  /** The number of deliveries, or 0 if the body left no room to record this and the error. */
  readonly deliveries: number;
  /** Adds the task to the queue again, with its original subject, then removes the dead letter. */
  retry(): Promise<void>;
  /** Deletes the dead letter. */
  remove(): Promise<void>;
}

/** The numbers of messages in a queue, for all its consumers together. */
export interface QueueCounts {
  /** Not delivered yet. */
  readonly waiting: number;
  /** Delivered but not acknowledged, including those that were returned or wait for a retry. */
  readonly active: number;
  /** Dead letters. */
  readonly dead: number;
}

/** A durable queue on a NATS server. While the server is unavailable or full, each method waits, and warns after 3 s. */
export interface NatsQueue<T> extends AsyncDisposable {
  /**
   * Adds a task, and resolves once it is stored. It rejects with a `RangeError` if the body is larger than the server's
   * `max_payload` less 4 KiB. Tasks with the same `id` are deduplicated within a two-minute window. If `signal` is
   * aborted, it rejects with the reason, and the task may or may not be stored.
   */
  add(
    task: T,
    options?: { readonly id?: string | undefined; readonly signal?: AbortSignal | undefined },
  ): Promise<void>;
  /** Adds tasks, with up to 256 in flight, and resolves with their count once all are stored. An Observable is paused if it supports backpressure, and buffered otherwise. On an error it stops reading and rejects; a task that was already requested from an iterator is still sent. */
  addAll(tasks: Iterable<T> | AsyncIterable<T> | Observable<T>): Promise<number>;
  /**
   * Returns the options for `workerPool` with which `worker` solves the tasks of this queue. For an existing pool, pass
   * them on as `pullFrom(scheduler).pipe(solveWith(worker, { onOutcome }))`. Nothing is fetched before the subscription.
   */
  consume<R>(worker: WorkerSource<T, R> | Pool<T, R>, options?: ConsumeOptions): QueueConsumer<T, R>;
  /** Asks the server how many messages it has. */
  counts(): Promise<QueueCounts>;
  /** Reads the dead letters that exist when the loop begins, oldest first. */
  deadLetters(): AsyncIterable<QueueDeadLetter<T>>;
  /** Returns the tasks that its consumers still hold, then closes the connection unless you passed an open one. Pending calls and consumers fail with a `ConnectionError`. */
  close(): Promise<void>;
}
