import type { FailedAttempt } from '../../base/contract/outcome.js';
import type { Source } from '../../base/contract/source.js';
import type { KeyAndPriority, Task, WorkerId } from '../../base/contract/task.js';
import type { StreamCounts } from '../../base/errors/error-classes.js';
import type { StreamHandlers } from '../../dispatch/types.js';
import type { ResultSink } from '../../results/result-sink.js';
import type { FeedRequest } from '../pool-types.js';

/** The feed, which learns of some outcomes besides the sink. */
interface Listener {
  noteGivenUp(tasks: readonly Task[]): void;
  noteCounts(counts: StreamCounts): void;
  drained(): void;
  failed(error: unknown): void;
  whileOpen<V>(work: () => V): V;
  refuse(values: readonly unknown[], reason: unknown): void;
}

/**
 * Connects the dispatcher to one stream: it passes outcomes on to the sink and answers what the options say about a
 * task.
 */
export class OutcomeRelay implements StreamHandlers {
  readonly source: Source;
  readonly marks: ((values: readonly unknown[]) => readonly KeyAndPriority[]) | undefined;
  readonly timed: boolean;
  readonly check: ResultSink['check'];
  private readonly request: FeedRequest;
  private readonly sink: ResultSink;
  private readonly feed: Listener;

  constructor(feed: Listener, source: Source, request: FeedRequest, sink: ResultSink) {
    this.source = source;
    const { marks } = request;
    this.marks = marks && ((values) => feed.whileOpen(() => marks(values)));
    this.timed = sink.timed;
    this.check = sink.check?.bind(sink);
    this.request = request;
    this.sink = sink;
    this.feed = feed;
  }

  get keepsFailures(): boolean | undefined {
    return this.request.keepsFailures;
  }

  get payload(): FeedRequest['payload'] {
    return this.request.payload;
  }

  retryAfter(task: Task, thrown: unknown): number | undefined {
    return this.request.retryAfter(task, thrown);
  }

  progress(task: Task, value: unknown): void {
    this.request.progress?.(value, task.value);
  }

  deliver(
    worker: WorkerId,
    tasks: readonly Task[],
    values: readonly unknown[],
    times: readonly number[] | number,
  ): number {
    return this.sink.deliver(worker, tasks, values, times);
  }

  enqueued(parent: Task, tasks: readonly Task[]): void {
    this.sink.enqueued?.(parent, tasks);
  }

  parts(worker: WorkerId, task: Task, values: readonly unknown[]): number {
    return this.sink.parts(worker, task, values);
  }

  ended(task: Task): void {
    this.sink.ended(task);
  }

  fail(task: Task, last: FailedAttempt): void {
    this.sink.fail(task, last);
  }

  cancel(tasks: readonly Task[], reason: unknown): void {
    this.feed.noteGivenUp(tasks);
    this.sink.cancel(tasks, reason);
  }

  over(counts: StreamCounts): void {
    this.feed.noteCounts(counts);
    this.sink.finish(() => this.feed.drained());
  }

  fatal(error: unknown, unqueued?: readonly unknown[]): void {
    if (unqueued) this.feed.refuse(unqueued, error);
    this.feed.failed(error);
  }
}
