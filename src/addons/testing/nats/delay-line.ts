import type { Subscription } from 'rxjs';
import { ArrayQueue } from '../../../base/collections/array-queue.js';
import { rxjsClock } from '../../../platform/clocks.js';
import { soon } from '../../../pool/extension.js';

/** One direction of a connection. As with TCP, no message overtakes another. */
export class DelayLine {
  private readonly underWay = new ArrayQueue<{ readonly arrive: () => void; readonly due: number }>();
  private timer: Subscription | undefined;
  private isCut = false;

  send(arrive: () => void, ms: number): void {
    if (this.isCut) return;
    if (this.timer) this.underWay.push({ arrive, due: rxjsClock.now() + ms });
    else if (ms > 0) this.timer = rxjsClock.schedule(() => this.release(arrive), ms);
    else soon(() => this.isCut || arrive());
  }

  /** Loses what is under way, and all that follows. */
  cut(): void {
    this.isCut = true;
    this.timer?.unsubscribe();
    this.underWay.clear();
  }

  private release(first: () => void): void {
    this.timer = undefined;
    this.send(first, 0);
    while (!this.timer && this.underWay.size > 0) {
      const { arrive, due } = this.underWay.take();
      this.send(arrive, due - rxjsClock.now());
    }
  }
}
