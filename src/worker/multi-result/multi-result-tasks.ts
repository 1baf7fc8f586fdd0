import type { LeaseId } from '../../base/contract/task.js';
import { creditOf, pauseTimer, resumeTimer } from '../lease-state-writer.js';
import type { RunningTask } from '../task-context.js';
import type { ThreadEnv } from '../thread-env.js';
import { snapshotResult } from '../transfer.js';
import type { MultiResult } from './detect-multi-result.js';
import { type EmitterPort, Quota, type ResultEmitter } from './result-emitter.js';

/** The methods of the task runner that tasks with several results use. */
export interface MultiResultRunner {
  /** Sends all buffered answers now. */
  flushNow(): void;
  readonly isWriting: () => boolean;
  /** Takes a result. Throws if it cannot be cloned. */
  part(lease: LeaseId, index: number, value: unknown): void;
  /** Ends a task successfully. It has given all its results. */
  end(task: RunningTask): void;
  fail(task: RunningTask, error: unknown): void;
}

const singleResultOnly = (what: string): string =>
  `the solver returned ${what}, which gives several results, and run() and outcomes() take one a task: use solve() or iterate(), or return what is in it. A stream with a journal and payload or onOutcome, or with onOutcome and no processResult, takes one as well`;

const duplexStream = (what: string): string =>
  `the solver returned ${what}, a stream that is written to as well: return what comes out of it, as one value, or from a generator that reads it`;

/** Manages the tasks of one worker that give several results. */
export class MultiResultTasks {
  private readonly emitters = new Map<LeaseId, ResultEmitter>();
  private readonly env: ThreadEnv;
  private readonly runner: MultiResultRunner;

  constructor(env: ThreadEnv, runner: MultiResultRunner) {
    this.env = env;
    this.runner = runner;
  }

  /** Starts to emit the results of a task, or fails the task if it may not give several. */
  begin(task: RunningTask, several: MultiResult): void {
    const { givenUp } = task;
    const { what, isMisfit } = several;
    if (givenUp || isMisfit || task.credit === 0) {
      several.discard();
      const why = (): Error => new TypeError(isMisfit ? duplexStream(what) : singleResultOnly(what));
      return this.runner.fail(task, givenUp ? givenUp.reason : why());
    }
    const emitter = several.open(new Quota(task.credit, task.skip), this.portOf(task));
    this.emitters.set(task.lease, emitter);
    emitter.start();
  }

  /**
   * Raises the credit of a lease.
   *
   * @param until - number of results that it may send in total
   */
  allow(lease: LeaseId, until: number): void {
    this.emitters.get(lease)?.allow(until);
  }

  giveUp(lease: LeaseId, reason: unknown): void {
    this.emitters.get(lease)?.giveUp(reason);
  }

  private portOf(task: RunningTask): EmitterPort {
    const { env, runner, emitters } = this;
    const { lease } = task;
    let waitingSince = 0;
    let waitedMs = 0;
    let given = 0;
    return {
      now: () => env.now(),
      credit: () => creditOf(task.worker.leaseFile?.marks() ?? task.worker.block, task.place, lease),
      isWriting: runner.isWriting,
      part(value) {
        try {
          runner.part(lease, given++, value);
        } catch (error) {
          emitters.get(lease)?.giveUp(error);
        }
      },
      snapshot: (value, ahead) => snapshotResult(`result ${given + ahead}`, value, task.worker),
      snapshotError: (error) => task.worker.spoilage.failure(lease, error),
      dropped: (error) => task.worker.spoilage.dropped(lease, error),
      pause(work) {
        runner.flushNow();
        env.later(work);
      },
      waits(isWaiting) {
        if (isWaiting) {
          waitingSince = env.now();
          pauseTimer(task.worker.block, task.place, waitingSince - task.startedAt - waitedMs);
        } else {
          // The block holds whole ms, and most waits are shorter. So their sum is rounded, not each of them.
          const before = Math.ceil(waitedMs);
          waitedMs += env.now() - waitingSince;
          resumeTimer(task.worker.block, task.place, Math.ceil(waitedMs) - before);
        }
        task.worker.leaseFile?.save();
      },
      ended() {
        emitters.delete(lease);
        runner.end(task);
      },
      failed(error) {
        emitters.delete(lease);
        runner.fail(task, error);
      },
    };
  }
}
