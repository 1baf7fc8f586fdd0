import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { Ticket } from '../../../base/contract/pipeline.js';

/** The tickets of results that a stream was given, and may not have written yet. */
export class UnwrittenResults {
  private readonly entries = new ArrayQueue<{ readonly ticket: Ticket | undefined; readonly mark: number }>();
  private count = 0;
  private isOver = false;

  /**
   * Adds a ticket, and counts all but the newest `lag` results as taken.
   *
   * @param isEmpty - the result may take no room in a buffer, so it does not count towards `lag`
   */
  add(ticket: Ticket | undefined, lag: number, isEmpty = false): void {
    if (this.isOver) return ticket?.release(false);
    if (!isEmpty) this.count++;
    this.entries.push({ ticket, mark: this.count });
    while ((this.entries.peek()?.mark ?? Infinity) <= this.count - lag) this.entries.take().ticket?.release(true);
  }

  /** The stream has written everything, or never will. */
  end(isDone: boolean): void {
    this.isOver = true;
    while (this.entries.size > 0) this.entries.take().ticket?.release(isDone);
  }
}
