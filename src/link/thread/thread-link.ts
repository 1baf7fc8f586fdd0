import type { SchedulerLike } from 'rxjs';
import { clockOrigin, warnOfLowerLimit } from '#platform';
import type { LeaseId } from '../../contract/task.js';
import type { TransferList } from '../../contract/transfer-list.js';
import type {
  LingeringThreads,
  LinkLeaseFile,
  OpenCarrier,
  ThreadOptions,
  WorkerSource,
} from '../../runtime/platform-types.js';
import { decodeError } from '../../wire/decode-registered-error.js';
import { packDown, unpackUp } from '../../wire/frame-codec.js';
import type { WorkerInit } from '../../wire/handshake.js';
import { createBatchClaims, RevocableBatches, sendRevocable } from '../../wire/shared-batch-claims.js';
import {
  answersSeveral,
  createLeaseBlock,
  type LeaseBlock,
  markAborted,
  type RunningLease,
  runningLeases,
  tagOf,
} from '../../wire/shared-lease-state.js';
import type { DownFrame, UpFrame } from '../../wire/worker-frames.js';
import type { Link, LinkEvents, OpenLink } from '../link.js';
import { lossOf, type ThreadEnd } from './thread-failure.js';
import { ThreadHandle } from './thread-handle.js';

/** What all workers of a pool are told in the same words. */
type Instructions = Omit<WorkerInit, 'workerId' | 'block' | 'claims' | 'clockOrigin'>;

export interface ThreadLinkConfig extends Instructions {
  readonly source: WorkerSource;
  readonly thread: ThreadOptions;
  readonly startTimeout: number;
  readonly clock: SchedulerLike;
  readonly lingering?: LingeringThreads | undefined;
  /** Default: threads. */
  readonly openCarrier?: OpenCarrier | undefined;
}

/** Creates links to real threads. */
export function threadLinks(config: ThreadLinkConfig): OpenLink {
  return (id, events) => new ThreadLink(id, events, config);
}

class ThreadLink implements Link {
  readonly id: number;
  private readonly handle: ThreadHandle<unknown, unknown>;
  private readonly batches: RevocableBatches | undefined;
  private readonly block: LeaseBlock | undefined;
  /** Holds the block of a process. */
  private readonly leaseFile: LinkLeaseFile | undefined;
  private readonly events: LinkEvents;
  /** What the worker was running when it ended, if it has told that. It replaces the lease block where no memory is shared. */
  private lastRunning: readonly RunningLease[] | undefined;

  constructor(id: number, events: LinkEvents, config: ThreadLinkConfig) {
    const { source, thread, startTimeout, clock, lingering, openCarrier, ...instructions } = config;
    this.id = id;
    this.events = events;
    const carrier = openCarrier?.(instructions.concurrency);
    this.leaseFile = carrier?.leaseFile;
    this.block = this.leaseFile?.block ?? createLeaseBlock(instructions.concurrency);
    const batchClaims = carrier ? undefined : createBatchClaims();
    this.batches = batchClaims && new RevocableBatches(batchClaims);
    const welcome: WorkerInit = {
      ...instructions,
      workerId: id,
      block: this.block,
      claims: batchClaims,
      clockOrigin: clockOrigin(),
    };
    this.handle = new ThreadHandle(
      {
        ...config,
        carrier,
        thread: { ...thread, worker: id },
        ending: lingering?.endingOf(id),
        call: 'exposeSolver',
        connect: async (control, port) => warnOfLowerLimit(thread, await control.connect(port, welcome)),
      },
      { frame: (message) => this.receive(unpackUp(message)), gone: (end) => this.gone(end) },
    );
  }

  send(frame: DownFrame, transfer?: TransferList): void {
    if (this.handle.isGone) return;
    if (frame.type === 'abort') markAborted(this.block, frame.leases);
    else if (frame.type === 'stop' && frame.abort) markAborted(this.block);
    if (frame.type === 'tasks' && !transfer?.length)
      sendRevocable(frame, this.batches, (revocable) => this.handle.post(packDown(revocable), frame.copies));
    else this.handle.post(packDown(frame), transfer);
  }

  revokeUnstarted(count: number): LeaseId[] | undefined {
    if (this.batches) return this.batches.revokeUnstarted(count);
    this.handle.post({ type: 'return', count });
    return undefined;
  }

  terminate(): Promise<void> {
    this.revokeAll();
    return this.handle.terminate();
  }

  keepProcessAlive(keepsProcessAlive: boolean): void {
    this.handle.keepProcessAlive(keepsProcessAlive);
  }

  poll(): void {
    this.handle.poll();
  }

  running(): readonly RunningLease[] | undefined {
    return this.leaseFile?.running() ?? runningLeases(this.block) ?? this.lastRunning;
  }

  profile(ms: number): Promise<string | undefined> {
    return this.handle.profile(ms);
  }

  private receive(frame: UpFrame): void {
    if (frame.type === 'failed') {
      const hook = this.handle.isStarting ? 'setup' : 'onBroadcast';
      return this.handle.leaving({ what: `failed in ${hook}`, cause: decodeError(frame.error) });
    }
    if (frame.type === 'ready' && !this.handle.ready()) return;
    if (frame.type === 'stopped') this.handle.leaving();
    this.events.frame(frame);
  }

  /** Keeps a worker that ends from beginning tasks that others will run: Chromium stops a terminated thread up to two seconds later. */
  private revokeAll(): void {
    this.batches?.revokeUnstarted(Number.POSITIVE_INFINITY);
  }

  private gone(end: ThreadEnd): void {
    const { failure, asked, running } = end;
    this.revokeAll();
    this.lastRunning = running?.map((lease) => ({ tag: tagOf(lease), since: 0 }));
    if (asked && !failure) this.events.exited();
    else this.events.lost({ ...lossOf(end), wasSendingAnswers: answersSeveral(this.block) });
  }
}
