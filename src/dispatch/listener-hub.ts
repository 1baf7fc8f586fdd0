// The listeners of one pool.

import { SERVER } from '#server';
import type { PoolListener } from '../pool-listener.js';
import type { StreamId, Task, TraceHeaders } from '../task.js';

/** Holds the listeners of a pool, and the solver names of its open streams for those that are added later. */
export class ListenerHub {
  all: readonly PoolListener[] = [];
  private readonly solvers = new Map<StreamId, string>();

  /** Adds a listener. Returns a function that removes it. */
  add(listener: PoolListener): () => void {
    listener.attached?.(this.solvers);
    this.all = [...this.all, listener];
    return () => {
      this.all = this.all.filter((each) => each !== listener);
    };
  }

  get wantsTimes(): boolean {
    return this.all.some((each) => each.wantsTimes);
  }

  opened(id: StreamId, solver: string | undefined, isCallStream: boolean): void {
    if (solver !== undefined) this.solvers.set(id, solver);
    for (const each of this.all) each.opened?.(id, isCallStream);
  }

  /** Returns the trace headers to send with each task, from the first listener that provides some (OpenTelemetry). */
  carried(tasks: readonly Task[]): readonly (TraceHeaders | undefined)[] | undefined {
    for (const each of this.all) {
      const carried = each.carried?.(tasks);
      if (carried) return carried;
    }
    // Without such a listener, a trace that came with a task from another process is still passed on to the solver.
    return SERVER && tasks.some((task) => task.traceHeaders) ? tasks.map((task) => task.traceHeaders) : undefined;
  }

  closed(stream: StreamId): void {
    this.solvers.delete(stream);
    for (const each of this.all) each.over?.(stream);
  }
}
