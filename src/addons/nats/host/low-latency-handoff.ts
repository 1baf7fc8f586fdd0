import type { WorkerId } from '../../../base/contract/task.js';
import type { SpinWait } from '../../../platform/spin-wait.js';
import type { Crew } from '../../../pool/extension.js';

/** Time for a worker to wake up and answer a tiny task, also on a virtual machine. */
export const SPIN_MS = 0.2;

/**
 * Shortens the way of a single task through an idle host. Most of that time two threads wake up, one after the other.
 * So the worker wakes while its task is still being decoded, and the main thread stays awake if the answer may come soon.
 */
export class LowLatencyHandoff {
  private readonly crew: Pick<Crew, 'send'>;
  private readonly spinWait: Pick<SpinWait, 'becameIdle' | 'gotWork'>;
  /** The worker whose answer to a single task came last. It will probably get the next one. */
  private sleeper: WorkerId | undefined;
  private isSingle = false;

  constructor(crew: LowLatencyHandoff['crew'], spinWait: LowLatencyHandoff['spinWait']) {
    this.crew = crew;
    this.spinWait = spinWait;
  }

  /** Messages have come that may hold a task. */
  arriving(): void {
    if (this.sleeper !== undefined) this.crew.send(this.sleeper, { type: 'wake' });
    this.sleeper = undefined;
  }

  /** @param isSingle - whether the host has just this one task. With more, its workers need the processors. */
  started(isSingle: boolean, now: number): void {
    this.isSingle = isSingle;
    this.sleeper = undefined;
    if (isSingle) this.spinWait.becameIdle(now);
  }

  answered(worker: WorkerId, now: number): void {
    if (this.isSingle) this.sleeper = worker;
    this.spinWait.gotWork(now);
  }
}
