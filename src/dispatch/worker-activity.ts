// The signs of life that a worker has given.

import type { UpFrame } from '../base/protocol/frames.js';

/** When a worker was last heard from, in ms of the pool's clock. Only its frames, and an end of idleness, move these. */
export class WorkerActivity {
  /** When it last finished an attempt, or got tasks while it was idle. */
  activeAt = 0;
  lastFrameAt = 0;
  /** When it last sent streamed results. */
  emittedAt = 0;
  /** When it was sent a ping that it has not answered yet. */
  pingedAt: number | undefined = undefined;

  onBusy(now: number): void {
    this.activeAt = now;
  }

  onPinged(now: number): void {
    this.pingedAt = now;
  }

  onFrame({ type }: UpFrame, now: number): void {
    this.lastFrameAt = now;
    if (type === 'outcomes') this.activeAt = now;
    else if (type === 'parts') this.emittedAt = now;
    else if (type === 'pong' || type === 'returned') this.pingedAt = undefined;
  }
}
