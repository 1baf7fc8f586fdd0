// A journal without ids reopens its scheduler for each seek. A scheduler may run in a thread, which outlives `close`,
// so several can exist at once. The pool watches them as one.

import { isStopped, type MemberState, type Source } from '../../pool-api.js';

/** Reports `busy` until the source is closed and all the scheduler threads that it has started have stopped. */
export class SchedulerThreads {
  private running = 0;
  private report: ((state: MemberState) => void) | undefined;
  private readonly isClosed: () => boolean;

  constructor(isClosed: () => boolean) {
    this.isClosed = isClosed;
  }

  /** See `Source.watch`. */
  readonly watch = (report: (state: MemberState) => void): void => {
    report('busy');
    this.report = report;
    this.reportIfStopped();
  };

  /** Counts a scheduler if it may keep running after `close`, as a thread does. */
  add(scheduler: Source): void {
    if (!scheduler.watch) return;
    this.running++;
    scheduler.watch((state) => {
      if (!isStopped(state)) return;
      this.running--;
      this.reportIfStopped();
    });
  }

  /** The source must call this when it has closed. */
  reportIfStopped(): void {
    if (this.isClosed() && this.running === 0) this.report?.('stopped');
  }
}
