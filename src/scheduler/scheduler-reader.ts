// What the stages that read a scheduler have in common: the input of a pool's stream, and the emitter of `pullFrom`.

import { reportUnheard } from '../backpressure/unheard-errors.js';
import { describeThrown } from '../utils/describe.js';
import type { Stage } from './types.js';

/** A stage that may give its scheduler a signal to stop, and may pass values to the user's `onDropped`. */
export abstract class SchedulerReader implements Stage {
  readonly holds = true;
  /** Controls the signal that a scheduler function receives. Created only if that is asked for. */
  protected stopper: AbortController | undefined;

  abstract cancel(reason: unknown): void;

  get stopSignal(): AbortSignal {
    this.stopper ??= new AbortController();
    return this.stopper.signal;
  }

  get isSignalled(): boolean {
    return this.stopper?.signal.aborted === true;
  }

  /** Reports an error of `onDropped` that no consumer can get. */
  protected reportDropError(error: unknown): void {
    reportUnheard(
      this,
      'REARGUARD_CALLBACK_THREW',
      'Your onDropped callback threw, so it was not called for any further values that were dropped at the ' +
        `same time. Catch errors inside the callback. The error: ${describeThrown(error)}`,
    );
  }
}
