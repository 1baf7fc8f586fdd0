import type { CloneRules } from '../serialization/value-format.js';
import type { WorkerId } from '../types/task.js';
import type { LeaseBlock, LeaseFile } from './shared-lease-state.js';
import type { Sample } from './worker-frames.js';

/** The configuration that a worker gets once, together with its port. */
export interface WorkerInit extends CloneRules {
  readonly workerId: WorkerId;
  /** Maximum number of tasks that it runs at the same time. */
  readonly concurrency: number;
  /** It travels packed. */
  readonly workerData: unknown;
  /** Only if the pool has a serializer, which has encoded `workerData` then. */
  readonly sample?: Sample;
  readonly block: LeaseBlock | undefined;
  /** The file that stands for shared memory in a process. The worker itself opens it. */
  readonly leaseFile?: LeaseFile | undefined;
  /** See `ThreadMemory`. */
  readonly shared: SharedArrayBuffer | undefined;
  /** The pool may end a worker that owes an answer and runs no task after so many ms. Default 0. */
  readonly abortTimeoutMs?: number | undefined;
  /** Origin of the pool's clock, in ms of the machine's clock (see `clockOrigin`). Start times in the lease block use the pool's clock. */
  readonly clockOrigin: number;
  /** Whether outcomes report the memory in use. */
  readonly reportsMemory: boolean;
  /** Whether to send a `CloneLossFrame`. It replaces the pool's `CloneWarning`, which cannot be cloned. */
  readonly reportsCloneLoss?: boolean;
  /** Whether `Control.connect` returns the limit of the heap. */
  readonly reportsHeapLimit?: boolean;
  /** See `PoolOptions.spread`. */
  readonly spread?: boolean | undefined;
  /** See `Recycle.onErrors`. */
  readonly recycleOn?: readonly (string | number)[] | undefined;
}

/** Code of the error that a worker dies of if it gets a message that it cannot read. */
export const UNREADABLE_FRAME = 'ERR_UNREADABLE_FRAME';

export const unreadableFrame = (): Error =>
  Object.assign(new Error('a message cannot be read'), { code: UNREADABLE_FRAME });

/** The first frame to a thread or process. It starts it as a worker or as a scheduler. */
export type StartFrame =
  | { readonly type: 'connect'; readonly welcome: WorkerInit }
  | { readonly type: 'schedule'; readonly data: unknown; readonly reportsCloneLoss: boolean };
