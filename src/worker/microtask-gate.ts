/**
 * Keeps the next task from beginning until the microtasks have run, as they would between two messages. The result of
 * an async solver is only seen in a microtask, and a task that began before could write over it.
 */
export class MicrotaskGate {
  isClosed = false;
  private waiting = new Set<() => void>();
  private readonly afterMicrotasks: (work: () => void) => void;

  constructor(afterMicrotasks: (work: () => void) => void) {
    this.afterMicrotasks = afterMicrotasks;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.afterMicrotasks(() => {
      const { waiting } = this;
      this.waiting = new Set();
      this.isClosed = false;
      for (const work of waiting) work();
    });
  }

  whenOpen(work: () => void): void {
    this.waiting.add(work);
  }
}
