/** What may always be under way. */
export const INITIAL_LIMIT_BYTES: number = 2 ** 16;
/** About this long a sign of life waits behind data on a slow line. */
const QUEUE_MS = 500;

/**
 * Lets as many bytes be under way as were confirmed in about the last `QUEUE_MS`. On a fast line that doubles with each
 * round trip, like the slow start of TCP. On a slow one the queue stays short, however many senders share it.
 */
export class CongestionControl {
  private readonly now: () => number;
  private recentBytes = 0;
  private confirmedAt = 0;

  constructor(now: () => number) {
    this.now = now;
  }

  get limit(): number {
    return INITIAL_LIMIT_BYTES + (this.recentBytes && this.recentAt(this.now()));
  }

  confirmed(bytes: number): void {
    const now = this.now();
    this.recentBytes = this.recentAt(now) + bytes;
    this.confirmedAt = now;
  }

  private recentAt(now: number): number {
    return this.recentBytes * Math.exp(Math.min(0, this.confirmedAt - now) / QUEUE_MS);
  }
}
