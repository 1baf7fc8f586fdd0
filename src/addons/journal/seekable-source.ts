import type { MemberState } from '../../base/contract/quorum.js';
import type { OpenSource, Source, SourceSink, SourceStartOptions } from '../../base/contract/source.js';

/** A scheduler is opened anew, instead of passing over its tasks, if so many in a row are done. */
export const LONG_ROW = 1000;

/**
 * The source of a stream that can be resumed. It turns the credits of the pool into requests to a scheduler, and can
 * open that scheduler again at any task. A subclass knows which tasks are still open, and passes those on.
 */
export abstract class SeekableSource implements Source {
  /** Number of the next task of the scheduler. */
  number = 0;
  protected inner: Source | undefined;
  /** Number of tasks that the pool has asked for, and number that the scheduler was asked for. */
  protected credits = 0;
  protected asked = 0;
  /** Tells the pool how the scheduler has ended. The tasks that are left go first. */
  protected ending: (() => void) | undefined;
  protected isClosed = false;
  protected readonly openInner: (sink: SourceSink<unknown>, from?: number) => Source;
  /** Number of schedulers in threads of their own that have not stopped. */
  private threads = 0;
  private report: ((state: MemberState) => void) | undefined;

  constructor(open: OpenSource<unknown>, sourceOptions: Partial<SourceStartOptions> | undefined) {
    this.openInner = (sink, from) => open(sink, sourceOptions, from);
  }

  abstract request(count: number): void;

  get dropped(): number {
    return this.inner?.dropped ?? 0;
  }

  get isPaged(): boolean | undefined {
    return this.inner?.isPaged;
  }

  get released(): Promise<void> | undefined {
    return this.inner?.released;
  }

  /** A scheduler in a thread of its own may be opened more than once, and later than this source. */
  get watch(): Source['watch'] {
    return (report) => {
      report('busy');
      this.report = report;
      this.reportIfStopped();
    };
  }

  /** Tasks that the scheduler was asked for keep their credits, and so do those `inHand`. */
  revokeCredits(inHand = 0): number {
    this.asked -= this.inner?.revokeCredits?.() ?? 0;
    const unused = Math.max(0, this.credits - this.asked - inHand);
    this.credits -= unused;
    return unused;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.inner?.close();
    this.reportIfStopped();
  }

  /** Ends the source, once. */
  stop(tell: () => void): void {
    if (this.isClosed) return;
    this.close();
    tell();
  }

  /** Asks the scheduler for as many tasks as the pool wants beyond those `inHand`. */
  protected ask(inHand = 0): void {
    const missing = this.credits - this.asked - inHand;
    if (missing <= 0 || this.ending || !this.inner) return;
    this.asked += missing;
    this.inner.request(missing);
  }

  /** Closes the scheduler if it is open, and opens it at the task with this number. */
  protected seek(number: number, sink: SourceSink<unknown>): void {
    const before = this.inner;
    this.inner = undefined;
    before?.close();
    this.number = number;
    this.asked = 0;
    const inner = this.openInner(sink, number);
    this.inner = inner;
    if (this.isClosed) inner.close();
    if (!inner.watch) return;
    this.threads++;
    inner.watch((state) => {
      if (state !== 'stopped' && state !== 'lost') return;
      this.threads--;
      this.reportIfStopped();
    });
  }

  private reportIfStopped(): void {
    if (this.isClosed && this.threads === 0) this.report?.('stopped');
  }
}
