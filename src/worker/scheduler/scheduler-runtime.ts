import { cloneError, createTaskWriter } from '#codec';
import { describeValue } from '../../base/errors/describe-value.js';
import { isThenable } from '../../base/interop/is-thenable.js';
import { asyncIteratorOf, isAsyncIterable, iteratorFrom } from '../../base/interop/iterator-protocol.js';
import { toTransfer, unwrapTransfer } from '../../base/interop/transfer-descriptor.js';
import type { TaskWriter } from '../../base/protocol/codec-types.js';
import { encodeError } from '../../base/protocol/encode-error.js';
import type { SchedulerDownFrame, SchedulerUpFrame } from '../../base/protocol/scheduler-frames.js';
import { sampleOf } from '../../base/protocol/serializer-sample.js';
import type { Sample } from '../../base/protocol/worker-frames.js';
import type { CloneWarning } from '../../base/serialization/clone-warning.js';
import { encodeWith, type Serializer } from '../../base/serialization/serializer.js';
import type { Packed } from '../../base/serialization/value-format.js';
import type { TaskFactory } from '../../base/types/thread-scheduler.js';
import type { TransferList } from '../../base/types/transfer-list.js';
import { TimeSlice } from '../../platform/time-slice.js';
import type { ThreadEnv } from '../thread-env.js';
import { TaskPuller } from './task-puller.js';

export interface SchedulerEnv extends Pick<ThreadEnv, 'now' | 'later' | 'leave' | 'exit'> {
  /** Sends a frame, or tasks that are packed one after the other. */
  post(message: SchedulerUpFrame | Packed, transfer?: TransferList): void;
  /** Whether tasks are checked for values that cloning would silently change. */
  readonly cloneWarning?: CloneWarning | undefined;
  readonly serializer?: Serializer | undefined;
}

type Failure = { readonly thrown: unknown } | undefined;

/**
 * The scheduler thread's side of the protocol: `ready → (request → tasks)* → ended`, or `close → released` at any time.
 *
 * Guarantees: It never sends more tasks than were requested. It calls the iterator's `return()` once and awaits it, unless the iterator has ended by itself.
 * It sends nothing after `ended` or `released`.
 */
export class SchedulerRuntime {
  private phase: 'new' | 'open' | 'closing' | 'left' = 'new';
  private puller: TaskPuller | undefined;
  private readonly make: TaskFactory<unknown, never>;
  private readonly data: unknown;
  private readonly env: SchedulerEnv;
  private readonly writer: TaskWriter;
  private readonly stopper = new AbortController();

  constructor(make: TaskFactory<unknown, never>, data: unknown, env: SchedulerEnv) {
    this.make = make;
    this.data = data;
    this.env = env;
    this.writer = createTaskWriter(env, env.post.bind(env));
  }

  /** Calls `tasks`, then reports `ready`. The first task is pulled only after a request. */
  start(): void {
    let sample: Sample;
    try {
      sample = sampleOf(this.env.serializer, 'worker');
      // A parameter with a default, as in `rows(table, pageSize = 100)`, is not meant to receive the signal.
      const signal = this.make.length > 1 ? this.stopper.signal : undefined;
      this.puller = this.open(this.make(this.data as never, signal as AbortSignal));
    } catch (thrown) {
      return this.leave('ended', { thrown });
    }
    this.phase = 'open';
    this.env.post({ type: 'ready', sample });
  }

  receive(frame: SchedulerDownFrame): void {
    if (this.phase === 'left') return;
    if (frame.type === 'exit') {
      this.phase = 'left';
      this.env.exit();
    } else if (this.phase === 'open') {
      if (frame.type === 'request') this.puller?.request(frame.count);
      else this.close((failure) => this.leave('released', failure));
    }
  }

  private open(value: unknown): TaskPuller {
    const { isAsync, iterator } = iteratorOf(value);
    return new TaskPuller(
      iterator,
      isAsync,
      {
        task: (task) => this.add(task),
        flush: () => this.writer.flush(),
        over: (failure) => this.leave('ended', failure),
      },
      { turn: new TimeSlice(this.env), later: (work) => this.env.later(work) },
    );
  }

  /** Copies a task now. One that cannot be cloned ends the scheduler, after the tasks before it. */
  private add(task: unknown): void {
    const { value, list } = unwrapTransfer(task) ?? { value: task };
    try {
      this.writer.write(encodeWith(this.env.serializer, value), toTransfer(list));
    } catch (error) {
      this.writer.flush();
      const thrown = cloneError('task', value, error);
      // An error of `return()` is ignored: the clone error is the cause.
      this.close(() => this.leave('ended', { thrown }));
    }
  }

  private close(released: (failure: Failure) => void): void {
    this.phase = 'closing';
    this.puller?.release(released);
    this.stopper.abort();
  }

  private leave(type: 'ended' | 'released', failure: Failure): void {
    if (this.phase === 'left') return;
    this.phase = 'left';
    this.env.post({ type, error: failure && encodeError(failure.thrown) });
    this.env.leave();
  }
}

function iteratorOf(value: unknown): {
  isAsync: boolean;
  iterator: Iterator<unknown> | AsyncIterator<unknown>;
} {
  if (typeof value === 'object' && value !== null) {
    if (isAsyncIterable(value)) return { isAsync: true, iterator: asyncIteratorOf(value) };
    const make = (value as Partial<Iterable<unknown>>)[Symbol.iterator];
    if (make) return { isAsync: false, iterator: iteratorFrom(make.call(value)) };
  }
  const what = isThenable(value) ? 'a promise: use an async generator' : describeValue(value);
  throw new TypeError(
    `the function given to exposeScheduler must return an iterable or an async iterable: it returned ${what}`,
  );
}
