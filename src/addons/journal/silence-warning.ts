// A scheduler that pushes may be a broker for which the user has not set `duplicateIds: 'redelivered'`. The journal
// then skips messages without acknowledging them, so the broker stops sending, and nothing else would show why.

import { warn } from '#platform';
import type { SchedulerReader } from './scheduler-reader.js';

const SILENCE_MS = 10_000;
const SILENCE_WARNING =
  'the journal has skipped completed tasks, and the scheduler has sent nothing since. If they are messages ' +
  'of a broker, it waits for their acknowledgement: set duplicateIds to "redelivered", and acknowledge in onOutcome';

/** Warns if `SILENCE_MS` pass after `start` without a `cancel`, although tasks are requested. It warns only once. */
export class SilenceWarning {
  private timer: ReturnType<typeof setTimeout> | undefined;
  private hasWarned = false;

  start(reader: SchedulerReader): void {
    if (this.hasWarned) return;
    this.timer = setTimeout(() => {
      // If no task is requested, the silence is ordinary backpressure.
      this.hasWarned = reader.requested > 0;
      if (this.hasWarned) warn('REARGUARD_JOURNAL_IDLE', SILENCE_WARNING);
    }, SILENCE_MS).unref();
  }

  cancel(): void {
    clearTimeout(this.timer);
  }
}
