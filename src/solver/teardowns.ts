// The teardowns of a subscription to an Observable of any library. Workers do not load RxJS, which has its own.

import type { Teardown } from '../utils/observables.js';

/** The number of teardowns from which closed subscriptions are removed. */
const SWEEP_AT = 64;

/** Runs each teardown once: on `unsubscribe`, or at once if it is added afterwards. */
export class Teardowns {
  /** Undefined once it is unsubscribed. */
  private all: Set<Teardown> | undefined = new Set();
  private sweepAt = SWEEP_AT;
  private readonly failed: (thrown: unknown) => void;

  /** @param failed - receives what a teardown throws */
  constructor(failed: (thrown: unknown) => void) {
    this.failed = failed;
  }

  get closed(): boolean {
    return !this.all;
  }

  /** Keeps a teardown until `unsubscribe`, or runs it at once if `unsubscribe` was already called. */
  add(teardown: Teardown | undefined): void {
    const { all } = this;
    if (!teardown) return;
    if (!all) {
      this.run(teardown);
      return;
    }
    all.add(teardown);
    // Subscriptions that have ended by themselves would pile up, so remove them. The next sweep waits until the set has
    // doubled, which keeps the average cost of `add` constant.
    if (all.size < this.sweepAt) return;
    for (const each of all) {
      if (typeof each === 'object' && each.closed) all.delete(each);
    }
    this.sweepAt = Math.max(SWEEP_AT, 2 * all.size);
  }

  remove(teardown: Teardown): void {
    this.all?.delete(teardown);
  }

  unsubscribe(): void {
    const { all = [] } = this;
    this.all = undefined;
    for (const teardown of all) this.run(teardown);
  }

  private run(teardown: Teardown): void {
    try {
      if (typeof teardown === 'function') teardown();
      else teardown.unsubscribe();
    } catch (thrown) {
      this.failed(thrown);
    }
  }
}
