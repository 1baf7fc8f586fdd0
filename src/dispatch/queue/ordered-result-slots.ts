/**
 * The places that tasks hold among ordered results, as the queue sees them: all up to the highest `seq` that was taken.
 *
 * An overtaken task keeps a place as well. Otherwise the results of later tasks could fill all places while they wait
 * for it, and it would never get one.
 */
export class ResultSlots {
  /** The highest `seq` that was taken from the queue. */
  private highest = -1;
  /** Removed tasks beyond `highest`, in order. They need no place. */
  private readonly removed: number[] = [];

  /** Whether the task holds a place already. */
  has(seq: number): boolean {
    return seq <= this.highest;
  }

  /**
   * Returns how many more places are held once `seq` is taken: one for the task itself and one for each task that it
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
