import type { MemberState } from '../base/contract/quorum.js';
import type { WorkerId } from '../base/contract/task.js';
import type { MemoryUse, OutcomesFrame } from '../base/wire/worker-frames.js';
import type { AbortedTasks } from './aborted-tasks.js';
import type { Headcount } from './crew-size.js';
import type { Link } from './link/link.js';
import type { Service } from './recycle-policy.js';
import type { CancelTimer } from './timers.js';

/**
 * `starting → ready → retiring → stopping → stopped`. `stopping` may follow any earlier phase, and `retiring` may be
 * skipped.
 */
export type WorkerPhase = 'starting' | 'ready' | 'retiring' | 'stopping' | 'stopped';

/** One position in a crew, which the crew keeps filled. */
export interface WorkerSlot {
  worker: SupervisedWorker | undefined;
  /** Number of failures in a row that were not caused by a task. */
  failures: number;
  /** Set while the start of a new worker is scheduled. */
  pendingStart: CancelTimer | undefined;
  /** The id of that worker, once it has joined. */
  reservedId: WorkerId | undefined;
  /** Set while the failures of the slot are about to expire. */
  pendingExpiry: CancelTimer | undefined;
  /** It has failed too often, and no worker has been ready in it since. It is empty, or its worker is a probe. */
  isDown: boolean;
  /** When its present row of failures first took it down. */
  downSince: number;
}

/** One worker and what the crew knows about it. */
export interface SupervisedWorker extends Service {
  readonly id: WorkerId;
  readonly slot: WorkerSlot;
  readonly link: Link;
  phase: WorkerPhase;
  /** The state that was reported last. */
  state: MemberState;
  /** Number of tasks that were sent to the worker and neither answered nor taken back. */
  inHand: number;
  answered: number;
  aged: boolean;
  spoiled: Service['spoiled'];
  memory: MemoryUse | undefined;
  /** The worker has been idle for `idleTimeout`. */
  idledOut: boolean;
  /** The crew has retired the worker: it leaves while the others stay. */
  retired: boolean;
  /** Set while the worker is being terminated because of a task: the reason to report. */
  terminationReason: string | undefined;
  /** Only if its functions cannot see an abort. */
  aborted: AbortedTasks | undefined;
  idleTimer: CancelTimer | undefined;
  ageTimer: CancelTimer | undefined;
  /** Warns if running tasks delay its recycling. */
  recycleTimer: CancelTimer | undefined;
  stopTimer: CancelTimer | undefined;
}

export const emptySlot = (): WorkerSlot => ({
  worker: undefined,
  failures: 0,
  pendingStart: undefined,
  reservedId: undefined,
  pendingExpiry: undefined,
  isDown: false,
  downSince: 0,
});

export function newSupervisedWorker(id: WorkerId, slot: WorkerSlot, link: Link, share: number): SupervisedWorker {
  return {
    id,
    slot,
    link,
    share,
    phase: 'starting',
    state: 'starting',
    inHand: 0,
    answered: 0,
    aged: false,
    spoiled: undefined,
    memory: undefined,
    idledOut: false,
    retired: false,
    terminationReason: undefined,
    aborted: undefined,
    idleTimer: undefined,
    ageTimer: undefined,
    recycleTimer: undefined,
    stopTimer: undefined,
  };
}

/**
 * Returns the state of a worker as a member of the quorum. It is busy while it has unanswered tasks, whatever its
 * frames say.
 */
export function memberState({ phase, inHand }: SupervisedWorker): MemberState {
  if (phase === 'ready' || phase === 'retiring') return inHand > 0 ? 'busy' : 'idle';
  return phase;
}

/** Whether a worker is ready and is to stay. */
export const isSteady = (worker: SupervisedWorker): boolean =>
  worker.phase === 'ready' && worker.terminationReason === undefined;

/** Whether frames reach the solver: its `setup` has run, and it was not told to stop. */
export const isListening = ({ phase }: SupervisedWorker): boolean => phase === 'ready' || phase === 'retiring';

/** Updates the counters of a worker after it has sent outcomes. */
export function noteOutcomes(worker: SupervisedWorker, { leases, values, memory }: OutcomesFrame): void {
  worker.aborted?.ended(leases, values.length);
  worker.inHand = Math.max(0, worker.inHand - values.length);
  worker.answered += values.length;
  worker.memory = memory ?? worker.memory;
}

/** Cancels the timers for idleness, age and recycling. */
export function clearServiceTimers(worker: SupervisedWorker): void {
  worker.idleTimer?.();
  worker.ageTimer?.();
  worker.recycleTimer?.();
  worker.idleTimer = worker.ageTimer = worker.recycleTimer = undefined;
}

/** Cancels all timers of a slot. */
export function cancelSlotTimers(slot: WorkerSlot): void {
  slot.pendingStart?.();
  slot.pendingExpiry?.();
  slot.pendingStart = slot.pendingExpiry = undefined;
}

/** Counts the slots of a crew. */
export function countSlots(slots: ReadonlySet<WorkerSlot>): Headcount {
  let filled = 0;
  for (const { worker, pendingStart, isDown } of slots)
    if (isDown || pendingStart || (worker && !worker.retired)) filled++;
  return { filled, slots: slots.size };
}
