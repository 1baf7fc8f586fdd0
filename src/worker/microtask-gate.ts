/**
 * Keeps the next task from beginning until the microtasks have run, as they would between two messages. The result of
 * an async solver is only seen in a microtask, and a task that started earlier could mutate it before it is serialized.
 */
export class MicrotaskGate {
  isClosed = false;
  private readonly waiting = new Set<() => void>();
  private readonly afterMicrotasks: (work: () => void) => void;

  constructor(afterMicrotasks: (work: () => void) => void) {
    this.afterMicrotasks = afterMicrotasks;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.afterMicrotasks(() => {
      this.isClosed = false;
      this.wakeNext();
    });
  }

  whenOpen(work: () => void): void {
    this.waiting.add(work);
  }

  /** Inline workers share a gate. Waking all of them for each task would take quadratic time. */
  private wakeNext(): void {
    const [work] = this.waiting;
    if (this.isClosed || !work) return;
    this.waiting.delete(work);
    work();
    if (!this.isClosed && this.waiting.size > 0) this.afterMicrotasks(() => this.wakeNext());
  }
}
