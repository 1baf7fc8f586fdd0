import type { DispatchGate } from '../../../src/dispatch/plan/model/dispatch-gate.js';

/** Holds all tasks back, as the journal does before it runs a task that may have killed the process. */
export class ShutGate implements DispatchGate {
  review(): void {}

  allowance(): number {
    return 0;
  }

  leased(): void {}

  finish(): undefined {}
}
