import type { EventLoop } from '../../src/utils/time-slice.js';

/** An event loop and a clock that the test controls. */
export class ManualEnv implements EventLoop {
  time = 0;
  clockReads = 0;
  private readonly later = new Set<() => void>();

  get waiting(): number {
    return this.later.size;
  }

  now(): number {
    this.clockReads += 1;
    return this.time;
  }

  yieldToLoop(resume: () => void): () => void {
    const entry = (): void => resume();
    this.later.add(entry);
    return () => this.later.delete(entry);
  }

  /** Runs one macrotask. */
  turn(): void {
    for (const resume of [...this.later]) {
      this.later.delete(resume);
      resume();
    }
  }

  /** Runs macrotasks until none is waiting. */
  run(): void {
    while (this.later.size > 0) this.turn();
  }
}
