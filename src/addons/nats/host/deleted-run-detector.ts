import type { BrokerStream } from '../../../base/contract/broker.js';
import { RunDeletedError } from '../nats-errors.js';
import type { Timers } from '../protocol/timers.js';

const LOOK_MS = 1_000;

/** Tells the host of one run that this run is gone, if no controller does. */
export class DeletedRunDetector {
  private readonly stream: BrokerStream;
  private readonly gone: (error: RunDeletedError | undefined) => void;
  private isLed = true;
  private isLooking = false;
  /** Messages may have been lost since the run was last seen, and with them its ending. */
  private mayHaveMissedEnd = false;

  /** @param gone - gets no error if the run may have ended in order */
  constructor(stream: BrokerStream, timers: Timers, gone: (error: RunDeletedError | undefined) => void) {
    this.stream = stream;
    this.gone = gone;
    timers.every(LOOK_MS, () => {
      if (!this.isLed) this.look();
      this.isLed = false;
    });
  }

  invited(): void {
    this.isLed = true;
    this.mayHaveMissedEnd = false;
  }

  reconnected(): void {
    this.mayHaveMissedEnd = true;
  }

  private look(): void {
    if (this.isLooking) return;
    this.isLooking = true;
    this.stream.info((...[fault]) => {
      this.isLooking = false;
      const message = `the stream ${this.stream.name} was deleted while its run had no controller: start the run again`;
      if (fault?.kind !== 'missing') this.mayHaveMissedEnd = fault !== undefined;
      else if (!this.isLed) this.gone(this.mayHaveMissedEnd ? undefined : new RunDeletedError(message));
    });
  }
}
