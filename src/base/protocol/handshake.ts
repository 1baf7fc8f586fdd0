import type { CloneRules } from '../serialization/value-format.js';
import type { WorkerId } from '../types/task.js';
import type { LeaseBlock, LeaseFile } from './shared-lease-state.js';
import type { Sample } from './worker-frames.js';

/** The configuration that a worker gets once, together with its port. */
export interface WorkerInit extends CloneRules {
  readonly workerId: WorkerId;
  /** Maximum number of tasks that it runs at the same time. */
  readonly concurrency: number;
  /** Sent in serialized form. */
  readonly workerData: unknown;
  /** Present if the pool has a custom serializer, in which case `workerData` is encoded with it. */
  readonly sample?: Sample;
  readonly block: LeaseBlock | undefined;
  /** The file that emulates shared memory for a worker process. The worker opens it itself. */
  readonly leaseFile?: LeaseFile | undefined;
  /** See `ThreadMemory`. */
  readonly shared: SharedArrayBuffer | undefined;
  /**
   * Milliseconds after which the pool may terminate a worker that has an unanswered task but is not running any.
   * Default 0.
   */
  readonly abortTimeoutMs?: number | undefined;
  /** Origin of the pool's clock, in ms of the machine's clock (see `clockOrigin`). Start times in the lease block use the pool's clock. */
  readonly clockOrigin: number;
  /** Whether outcomes report the memory in use. */
  readonly reportsMemory: boolean;
  /** Whether to send a `CloneLossFrame`. It replaces the pool's `CloneWarning`, which cannot be cloned. */
  readonly reportsCloneLoss?: boolean;
  /** Whether `Control.connect` returns the limit of the heap. */
  readonly reportsHeapLimit?: boolean;
  /** Whether each task is an array of arguments; see `spreadArgs`. */
  readonly spread?: boolean | undefined;
  /** See `Recycle.onErrors`. */
  readonly recycleOn?: readonly (string | number)[] | undefined;
}

/** The error code with which a worker exits if it cannot deserialize a message. */
export const UNREADABLE_FRAME = 'ERR_UNREADABLE_FRAME';

export const unreadableFrame = (): Error =>
  Object.assign(new Error('a message cannot be read'), { code: UNREADABLE_FRAME });

/** The first frame to a thread or process. It starts it as a worker or as a scheduler. */
export type StartFrame =
  | { readonly type: 'connect'; readonly workerInit: WorkerInit }
  | { readonly type: 'schedule'; readonly data: unknown; readonly reportsCloneLoss: boolean };
