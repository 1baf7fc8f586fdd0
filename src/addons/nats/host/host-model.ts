import { SmallSet } from '../../../base/collections/small-set.js';
import type { LeaseId, WorkerId } from '../../../base/contract/task.js';
import type { Abandonment } from '../../../pool/extension.js';
import type { BatchMessage, TaskName, Terms, UpMessage } from '../protocol/messages.js';

/** A controller, as the scheduler of a host sees it. */
export interface Tenant {
  readonly terms: Terms;
  readonly hostName: string;
  /** Its slots that have tasks. */
  readonly active: SmallSet<Slot>;
  /** Those of them that wait for a worker, the oldest first. */
  readonly waiting: SmallSet<Slot>;
  /** How long its slots have had workers. Only differences between tenants matter. */
  chargedMs: number;
  /** Throws, and sends nothing, if the message cannot travel. */
  send(message: UpMessage): void;
  /** Says that a batch is about to have the host for itself. Its `notice` shows when the controller cannot miss that. */
  giveNotice(batch: Batch): void;
  /** Returns a name for the child tasks of one answer. */
  newFamily(): string;
}

/** What a controller takes for a worker that runs one task at a time. It has a real worker only while it has tasks. */
export interface Slot {
  id: WorkerId;
  tenant: Tenant;
  /** Batches that no worker has yet. */
  readonly queued: Batch[];
  readonly started: SmallSet<Batch>;
  worker: HostWorker | undefined;
  lastWorker: WorkerId | undefined;
  boundAt: number;
  /** `evicted`: its tasks were aborted, and it is lost once they have ended. */
  state: 'open' | 'evicted' | 'lost';
}

export interface Batch {
  readonly slot: Slot;
  readonly message: BatchMessage;
  readonly arrivedAt: number;
  /** False until the mark of tasks that may be begun only once is stored. */
  mayStart: boolean;
  /** See `Tenant.giveNotice`. */
  notice?: 'sent' | 'confirmed';
  /** Its tasks were asked back for another controller. */
  isPreempted?: true;
  /** The lease of its first task in its worker. The lease of the controller is in the message. */
  first: LeaseId;
  startedAt: number;
  /** 1 for each task that was answered or given back, by position. */
  readonly settled: Uint8Array;
  open: number;
  aborted: Map<number, Abandonment> | undefined;
  /** Tasks with several results, by position. */
  emitting: Map<number, Emitter> | undefined;
  /** The tasks that a later controller was told to wait for. */
  inherited: readonly TaskName[] | undefined;
}

export interface Emitter {
  sent: number;
  allowed: number;
  sentAt: number;
}

export interface HostWorker {
  readonly id: WorkerId;
  /** In the order of their leases. */
  readonly batches: Batch[];
  readonly slots: SmallSet<Slot>;
  /** Slots whose controller waits until the worker says which tasks it gives back. */
  readonly asking: Slot[];
  nextLease: LeaseId;
  lastAnswerAt: number;
  /** Its leases below this one were asked back, in case a task holds its thread. */
  reviewedBefore: LeaseId;
  /** It had not begun some of them, and gets no tasks until it is heard. */
  isBlocked: boolean;
  /** See `recycle.afterTasks`. */
  remainingTasks: number;
  isRetiring: boolean;
  isTerminating: boolean;
}

export const newHostWorker = (id: WorkerId, remainingTasks: number = Number.POSITIVE_INFINITY): HostWorker => ({
  id,
  batches: [],
  slots: new SmallSet(),
  asking: [],
  nextLease: 0,
  lastAnswerAt: 0,
  reviewedBefore: 0,
  isBlocked: false,
  remainingTasks,
  isRetiring: false,
  isTerminating: false,
});

export const newSlot = (id: WorkerId, tenant: Tenant): Slot => ({
  id,
  tenant,
  queued: [],
  started: new SmallSet(),
  worker: undefined,
  lastWorker: undefined,
  boundAt: 0,
  state: 'open',
});

export const newBatch = (slot: Slot, message: BatchMessage, arrivedAt: number): Batch => ({
  slot,
  message,
  arrivedAt,
  mayStart: !message.isOnce,
  first: -1,
  startedAt: 0,
  settled: new Uint8Array(message.frame.values.length),
  open: message.frame.values.length,
  aborted: undefined,
  emitting: undefined,
  inherited: undefined,
});

export const batchesOf = ({ started, queued }: Slot): Batch[] => [...started, ...queued];

export const openIn = (batches: readonly Batch[]): number => batches.reduce((sum, { open }) => sum + open, 0);

export const openPositions = ({ settled }: Batch): number[] => [...settled.keys()].filter((at) => settled[at] === 0);

/** Finds the batch with an open lease of a worker. */
export const batchOfLease = ({ batches }: HostWorker, lease: LeaseId): Batch | undefined =>
  batches.find(({ first, settled }) => settled[lease - first] === 0);

export function emitterAt(batch: Batch, position: number): Emitter {
  batch.emitting ??= new Map();
  const emitter = batch.emitting.get(position) ?? { sent: 0, allowed: batch.message.frame.credit, sentAt: 0 };
  batch.emitting.set(position, emitter);
  return emitter;
}

/** Since when a task of the slot has been waiting for credit; Infinity if none is. */
export function stalledSince({ started }: Slot): number {
  let since = Number.POSITIVE_INFINITY;
  for (const { emitting = [], settled } of started) {
    for (const [at, { sent, allowed, sentAt }] of emitting)
      if (sent >= allowed && settled[at] === 0) since = Math.min(since, sentAt);
  }
  return since;
}

export function timeoutAt({ message: { timeouts } }: Batch, position: number): number | undefined {
  const ms = timeouts?.each?.[position] ?? timeouts?.shortest;
  return Number.isFinite(ms) ? ms : undefined;
}
