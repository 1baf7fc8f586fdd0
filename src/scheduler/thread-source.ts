import type { MemberState } from '../base/contract/quorum.js';
import type { Source, SourceSink, SourceStartOptions, Stage } from '../base/contract/source.js';
import { OptionError, SourceError } from '../base/errors/error-classes.js';
import { decodeWith, type Serializer } from '../base/serialization/serializer.js';
import { decodeError } from '../base/wire/decode-error.js';
import type { SchedulerUpFrame } from '../base/wire/scheduler-frames.js';
import { canRead } from '../base/wire/serializer-sample.js';
import type { EncodedError } from '../base/wire/worker-frames.js';
import type { SchedulerThread, SchedulerThreadEvents } from '../workers/link/scheduler-link.js';
import { reportReleaseError } from './release-error.js';

/**
 * A scheduler in a thread of its own as a source: credits are sent to the thread as requests, and tasks come back in
 * batches.
 *
 * The sink is told when the scheduler has ended or its thread is lost. The thread itself may end later, which `watch`
 * reports.
 */
export class ThreadSource<T> implements Source {
  dropped = 0;
  private readonly stage: Stage | undefined;
  private readonly serializer: Serializer | undefined;
  /** The thread does not have the serializer of the pool, so its tasks cannot be read. */
  private isMisfit = false;
  private isDraining = false;
  private readonly sink: SourceSink<T>;
  private readonly thread: SchedulerThread;
  private phase: 'starting' | 'ready' | 'leaving' | 'stopped' | 'lost' = 'starting';
  /** Credits for which no task has come yet. */
  private owed = 0;
  private reported: MemberState = 'starting';
  private report: ((state: MemberState) => void) | undefined;

  constructor(
    sink: SourceSink<T>,
    start: (events: SchedulerThreadEvents) => SchedulerThread,
    { stage, serializer }: Partial<SourceStartOptions> = {},
  ) {
    this.stage = stage;
    this.serializer = serializer;
    this.sink = sink;
    this.thread = start({
      frame: (frame) => this.decode(frame),
      gone: (reason, cause) => this.gone(reason, cause),
    });
  }

  request(count: number): void {
    if (!this.isOpen) return;
    this.owed += count;
    this.thread.request(count);
    this.reportChange();
  }

  /** The thread sends what it has taken before it reports its release. */
  drain(): boolean {
    const hasMore = this.isOpen && this.owed > 0;
    if (hasMore) this.close();
    this.isDraining = hasMore;
    return hasMore;
  }

  close(): void {
    this.isDraining = false;
    if (!this.isOpen) return;
    this.phase = 'leaving';
    this.thread.close();
    this.reportChange();
  }

  watch(report: (state: MemberState) => void): void {
    this.report = report;
    this.reported = this.state;
    report(this.reported);
  }

  private get isOpen(): boolean {
    return this.phase === 'starting' || this.phase === 'ready';
  }

  private get state(): MemberState {
    if (this.phase === 'ready') return this.owed > 0 ? 'busy' : 'idle';
    return this.phase === 'leaving' ? 'stopping' : this.phase;
  }

  /** A task that cannot be decoded ends the scheduler, after the tasks before it. Those after it are dropped. */
  private decode(frame: SchedulerUpFrame): void {
    const { serializer } = this;
    if (frame.type === 'ready' && !canRead(serializer, frame.sample, 'worker')) {
      this.isMisfit = true;
      const wanted = 'serializer must be the same in the pool and in exposeScheduler(tasks, { serializer })';
      return this.fail(new OptionError('serializer', serializer, wanted));
    }
    if (frame.type !== 'tasks' || !(serializer || this.isMisfit)) return this.receive(frame);
    if (this.isMisfit) return;
    const values: unknown[] = [];
    const flush = (): unknown => values.length > 0 && this.receive({ type: 'tasks', values: values.splice(0) });
    for (const data of frame.values) {
      try {
        values.push(decodeWith(serializer, data));
      } catch (error) {
        flush();
        this.fail(error);
      }
    }
    flush();
  }

  private fail(error: unknown): void {
    if (!this.isOpen && !this.isDraining) return;
    this.close();
    this.sink.fail(error);
  }

  private receive(frame: SchedulerUpFrame): void {
    if (frame.type === 'released' && frame.error) reportReleaseError(this.stage, decodeError(frame.error));
    if (!this.isOpen) return this.receiveLate(frame);
    if (frame.type === 'ready') this.phase = 'ready';
    else if (frame.type === 'tasks') {
      this.owed -= frame.values.length;
      this.sink.next(frame.values as T[]);
    } else return this.ended(frame.error);
    this.reportChange();
  }

  private receiveLate(frame: SchedulerUpFrame): void {
    if (frame.type === 'ready') return;
    if (frame.type !== 'tasks') return this.endDrain();
    const tasks = frame.values as T[];
    if (this.isDraining) return this.sink.next(tasks);
    this.dropped += tasks.length;
    this.stage?.drop?.(tasks);
  }

  private endDrain(): void {
    if (!this.isDraining) return;
    this.isDraining = false;
    this.sink.end();
  }

  private ended(error: EncodedError | undefined): void {
    this.phase = 'leaving';
    this.reportChange();
    if (error) this.sink.fail(decodeError(error));
    else this.sink.end();
  }

  private gone(reason: string, cause: unknown): void {
    this.endDrain();
    const isLost = this.isOpen;
    this.phase = isLost ? 'lost' : 'stopped';
    if (isLost) this.sink.fail(new SourceError(`the thread of the scheduler ${reason}`, { cause }));
    this.reportChange();
  }

  private reportChange(): void {
    const { state } = this;
    if (state === this.reported) return;
    this.reported = state;
    this.report?.(state);
  }
}
