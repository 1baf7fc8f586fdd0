import type { StreamFault } from '../../../base/contract/broker.js';
import type { LogLine } from '../../../base/contract/log-line.js';
import type { HostDetails } from '../../../base/contract/pool-status.js';
import type { SolverOffer } from '../../../base/contract/solver.js';
import type { LeaseId, WorkerId } from '../../../base/contract/task.js';
import type { SerializerOffer } from '../../../base/wire/serializer-sample.js';
import type { DownFrame, EncodedError, TasksFrame, UpFrame } from '../../../base/wire/worker-frames.js';
import type { Loss } from '../../../pool/extension.js';

/** What a task is called by every controller of a run: its number in the scheduler, or a text for a child task. */
export type TaskName = number | string;

/** The names of tasks: the first one if they are consecutive numbers. */
export type TaskNames = number | readonly TaskName[];

/** Reads a list that may be given by the first of its consecutive numbers. */
export const itemAt = <V>(list: number | readonly V[], at: number): V | number =>
  typeof list === 'number' ? list + at : (list[at] as V);

/** Tells the first `count` tasks of a scheduler from other tasks: the sum of their hashes, and the hash of the last one. */
export interface Fingerprint {
  readonly count: number;
  readonly sum: number;
  readonly last: number;
}

/** What a host must know to serve a controller. */
export interface Terms {
  readonly controller: string;
  /** Time between two signs of life, in both directions. */
  readonly heartbeatMs: number;
  readonly ackWait: number;
  readonly grace: number;
  readonly stopTimeout: number;
  readonly wantsLogs: boolean;
  /** Set if the host is to store its answers. */
  readonly run: StoredRun | undefined;
}

export interface StoredRun {
  readonly name: string;
  /** Tells the run from earlier ones with the same name. */
  readonly runId: string;
  /** Counts the controllers that have led it. */
  readonly epoch: number;
  readonly maxPacketBytes: number;
}

/** How a controller leaves: its tasks are not needed any more, are `kept` for the next one, or its streams were `deleted` by hand. */
export type Parting = { readonly how: 'over' | 'kept' } | { readonly how: 'deleted'; readonly message: string };

/** From a controller to hosts. A notice may get lost, so it is repeated as long as it matters. */
export type ControllerNotice =
  /** Asks hosts to join, and is a sign of life for those that have. */
  | { readonly type: 'invite'; readonly terms: Terms }
  | { readonly type: 'part'; readonly terms: Terms; readonly parting: Parting }
  /** The controller took the host for dead, and has given its tasks to others. */
  | { readonly type: 'expired'; readonly session: string };

/** From a host to controllers. */
export type HostNotice =
  /** Asks for an invitation. */
  | { readonly type: 'available'; readonly hostId: string }
  | { readonly type: 'parted'; readonly session: string; readonly unreadable?: Unreadable | undefined }
  | HostFailure
  | LogMessage
  | Heartbeat;

/** The host has given up a session, because it could not read a message. */
export interface Unreadable {
  readonly error: string;
  /** Slots whose last attempt it had read before, so that they are not to blame. */
  readonly innocent: readonly WorkerId[];
}

/** The host is about to leave because of an error. */
export interface HostFailure {
  readonly type: 'failed';
  readonly session: string;
  readonly reason: string;
  /** A broadcast of this controller has ended all its workers. */
  readonly isByBroadcast: boolean;
}

/** A line of a worker. In a stored run it is a notice, so that lines never take the room of results. */
export interface LogMessage {
  readonly type: 'log';
  readonly line: LogLine;
  readonly attempt: number;
}

export interface Heartbeat {
  readonly type: 'heartbeat';
  readonly session: string;
  /** Slots that other controllers leave to this one. */
  readonly room: number;
  /** Number of its packets that are stored. */
  readonly confirmed: number;
  /** Set if its last try to store a packet has failed. */
  readonly storeFault: StreamFault['kind'] | undefined;
  /** The labels never change, and came with `joined`. Of the workers it has as many as fit into a message. */
  readonly details: Omit<HostDetails, 'labels'>;
}

/** A batch for one slot. To the controller's plan, each slot is a worker. */
export interface BatchMessage {
  readonly type: 'batch';
  readonly slot: WorkerId;
  readonly frame: TasksFrame;
  /** Time limits: the shortest, and if they differ that of each task, with Infinity for none. */
  readonly timeouts: { readonly shortest: number; readonly each: readonly number[] | undefined } | undefined;
  /** What the task must have for itself, because it may crash it. */
  readonly alone: 'worker' | 'host' | undefined;
  /** Workers of this host on which some of the tasks have failed. */
  readonly avoids?: readonly WorkerId[] | undefined;
  readonly hasKeys: boolean;
  /** Only in a stored run. */
  readonly names: TaskNames | undefined;
  /** Likewise. It comes back with the answers, which may be ahead of the last checkpoint. */
  readonly input: Fingerprint | undefined;
  /** The tasks may be begun only once, so the host stores that it has them before it begins. */
  readonly isOnce: boolean;
  /** A task keeps its worker while it waits for credit, even if others need it. */
  readonly keepsWorker: boolean;
}

/** `index` counts the broadcasts of a controller, from 0. */
export type BroadcastMessage = Extract<DownFrame, { type: 'broadcast' }> & { readonly index: number };

/** From a controller to a host, in a channel: once, and in order. */
export type DownMessage =
  | BatchMessage
  | (Extract<DownFrame, { type: 'credit' | 'return' }> & { readonly slot: WorkerId })
  | (Extract<DownFrame, { type: 'abort' }> & { readonly slot: WorkerId; readonly graceMs: number })
  | BroadcastMessage
  /** Asks for the tasks of up to `count` slots that wait for a worker, because another host has room. */
  | { readonly type: 'yield'; readonly count: number }
  /** A worker of the host is sick, and is to be replaced. */
  | { readonly type: 'recycle'; readonly worker: WorkerId }
  /** Its last message. The notice `part` may overtake it. */
  | { readonly type: 'over' }
  /** Nothing more will come for a slot that was lost. */
  | { readonly type: 'forget'; readonly slot: WorkerId };

/** Says to a later controller, which knows no slots and leases, which tasks a message is about. */
export interface About {
  readonly names: TaskNames;
  readonly count: number;
  readonly host: string;
  readonly input: Fingerprint | undefined;
  /** Undefined if all are 1. */
  readonly attempts: readonly number[] | undefined;
  /** For several results of one task: how many came before them, in all attempts. For outcomes: how many each task in `ended` has. */
  readonly results?: readonly number[] | undefined;
  /** Begins the names of the child tasks in this message. */
  readonly family?: string | undefined;
}

/** Stands for a slot of an earlier controller. */
export const INHERITED: WorkerId = 0;

/** What became of tasks. Answers to aborted tasks have no `about`. */
export type Answer = {
  readonly slot: WorkerId;
  readonly about: About | undefined;
  /** Id of the worker on its host. */
  readonly worker?: WorkerId | undefined;
} /** `heldMs` is the time since the tasks came to the host. */ & (
  | { readonly type: 'frame'; readonly frame: UpFrame; readonly heldMs?: number | undefined }
  | { readonly type: 'timed-out'; readonly lease: LeaseId; readonly ranMs: number; readonly timeout: number }
  /** Comes before tasks that may be begun only once, and before a task that has the host for itself. */
  | { readonly type: 'begun' }
  /** The host no longer has these inherited tasks. */
  | { readonly type: 'released' }
);

export interface Joined {
  readonly type: 'joined';
  readonly name: string;
  readonly details: HostDetails;
  readonly offer: SolverOffer | undefined;
  /** Of its worker file, if that is known. */
  readonly version: string | undefined;
  /** A host passes values on as they are encoded. With `isThreadsJs`, the controller must know the option `spread`. */
  readonly values: SerializerOffer & { readonly spread?: boolean | undefined };
  /** Tasks that it still has from earlier controllers of the run. All that it answered to them is stored. */
  readonly inherited: readonly TaskName[];
  /** What the batches of these tasks came with. */
  readonly inputs: readonly Fingerprint[];
}

/** The worker that ran the tasks of a slot is gone, and the slot with it. */
export interface SlotLost {
  readonly type: 'lost';
  readonly slot: WorkerId;
  /** Id of the worker on its host. */
  readonly worker: WorkerId;
  readonly loss: Loss & { readonly cause: EncodedError | undefined };
  readonly running: readonly LeaseId[] | undefined;
}

/** From a host to a controller, in a channel. */
export type UpMessage =
  | Joined
  | Answer
  | SlotLost
  | LogMessage
  /** The host takes no more tasks. */
  | { readonly type: 'leaving' }
  /** Its last message. Tasks that it has not answered go to others. */
  | { readonly type: 'left' };
