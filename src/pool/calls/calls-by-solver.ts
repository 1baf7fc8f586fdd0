import type { RunCalls } from './run-calls.js';

/**
 * The `run()` calls of a pool. Those of each solver are a feed of their own, so that a quick solver does not wait
 * behind the queue of a slow one, and each gets batches of its own size. Calls with a key
 * are another feed, so that other calls do not pay for their queue.
 */
export class CallsBySolver {
  private readonly unnamed: RunCalls;
  private readonly named = new Map<string, RunCalls>();
  private readonly keyed = new Map<string | undefined, RunCalls>();
  private readonly create: (solver: string | undefined, isKeyed?: true) => RunCalls;

  constructor(create: (solver: string | undefined, isKeyed?: true) => RunCalls) {
    this.create = create;
    this.unnamed = create(undefined);
  }

  get all(): RunCalls[] {
    return [this.unnamed, ...this.named.values(), ...this.keyed.values()];
  }

  /** Number of calls that are not settled. */
  get pending(): number {
    let { pending } = this.unnamed;
    if (this.named.size > 0) for (const calls of this.named.values()) pending += calls.pending;
    if (this.keyed.size > 0) for (const calls of this.keyed.values()) pending += calls.pending;
    return pending;
  }

  /** Returns the feed for calls that have a key. */
  keyedOf(solver: string | undefined): RunCalls {
    if (!this.keyed.has(solver)) this.keyed.set(solver, this.create(solver, true));
    return this.keyed.get(solver) as RunCalls;
  }

  of(solver: string | undefined): RunCalls {
    if (solver === undefined) return this.unnamed;
    if (!this.named.has(solver)) this.named.set(solver, this.create(solver));
    return this.named.get(solver) as RunCalls;
  }
}
