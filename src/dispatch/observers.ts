// The observers of one pool.

import { SERVER } from '#server';
import type { Observer } from '../observer.js';
import type { StreamId, Task, TraceHeaders } from '../task.js';

/** Holds the observers of a pool, and the solver names of its open streams for those that are added later. */
export class ObserverHub {
  all: readonly Observer[] = [];
  private readonly solvers = new Map<StreamId, string>();

  /** Adds an observer. Returns a function that removes it. */
  add(observer: Observer): () => void {
    observer.attached?.(this.solvers);
    this.all = [...this.all, observer];
    return () => {
      this.all = this.all.filter((each) => each !== observer);
    };
  }

  get wantsTimes(): boolean {
    for (const each of this.all) if (each.wantsTimes) return true;
    return false;
  }

  opened(id: StreamId, solver: string | undefined, isCallStream: boolean): void {
    if (solver !== undefined) this.solvers.set(id, solver);
    for (const each of this.all) each.opened?.(id, isCallStream);
  }

  carried(tasks: readonly Task[]): readonly (TraceHeaders | undefined)[] | undefined {
    for (const each of this.all) {
      const carried = each.carried?.(tasks);
      if (carried) return carried;
    }
    // A pool that creates no spans still passes a trace on to its solvers.
    return SERVER && tasks.some((task) => task.traceHeaders) ? tasks.map((task) => task.traceHeaders) : undefined;
  }

  closed(stream: StreamId): void {
    this.solvers.delete(stream);
    for (const each of this.all) each.over?.(stream);
  }
}
