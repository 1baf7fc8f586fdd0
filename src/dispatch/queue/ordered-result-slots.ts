/**
 * Tracks the slots reserved in an ordered result buffer: one for every task up to the highest `seq` that was dequeued.
 *
 * An overtaken task also keeps a slot. Otherwise, later results could fill the buffer while they wait for it, and the
 * stream would deadlock.
 */
export class ResultSlots {
  /** The highest `seq` that was taken from the queue. */
  private highest = -1;
  /** Removed tasks beyond `highest`, in order. They need no slot. */
  private readonly removed: number[] = [];

  /** Whether the task already has a slot. */
  has(seq: number): boolean {
    return seq <= this.highest;
  }

  /**
   * Returns how many more slots are reserved once `seq` is taken: one for the task itself and one for each task that it
   * overtakes.
   */
  cost(seq: number): number {
    return this.has(seq) ? 0 : seq - this.highest - this.removedBefore(seq);
  }

  take(seq: number): void {
    if (this.has(seq)) return;
    this.highest = seq;
    this.removed.splice(0, this.removedBefore(seq));
  }

  /** Records that a task was removed and will never be taken. */
  remove(seq: number): void {
    if (seq === this.highest + 1) this.highest = seq;
    else if (!this.has(seq)) this.removed.splice(this.removedBefore(seq), 0, seq);
  }

  private removedBefore(seq: number): number {
    let low = 0;
    let high = this.removed.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.removed[middle] as number) < seq) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
