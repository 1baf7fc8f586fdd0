import { asyncScheduler, type SchedulerLike } from 'rxjs';
import {
  createFrameReader,
  createPoolCodec,
  createSharedBuffer,
  isPacked,
  serializedBytes,
  snapshot,
  ThreadMemory,
} from '#codec';
import { captureContext } from '#platform';
import type { OutboxReader, PoolCodec } from '../../../base/protocol/codec-types.js';
import { decodeError } from '../../../base/protocol/decode-error.js';
import type { WorkerInit } from '../../../base/protocol/handshake.js';
import {
  createLeaseBlock,
  type LeaseBlock,
  markAborted,
  type RunningLease,
  runningLeases,
  tagOf,
} from '../../../base/protocol/shared-lease-state.js';
import { RevocableTasks } from '../../../base/protocol/task-claims.js';
import type { DownFrame, UpFrame } from '../../../base/protocol/worker-frames.js';
import type { CloneWarning } from '../../../base/serialization/clone-warning.js';
import { detach } from '../../../base/serialization/detach.js';
import type { LinkFault } from '../../../base/types/link-fault.js';
import type { SolverModule } from '../../../base/types/solver.js';
import type { LeaseId } from '../../../base/types/task.js';
import type { TransferList } from '../../../base/types/transfer-list.js';
import { MicrotaskGate } from '../../../worker/microtask-gate.js';
import { SolverRuntime } from '../../../worker/solver-runtime.js';
import type { Link, LinkEvents, Loss, OpenLink } from '../link.js';
import { guardModule } from './guard-module.js';
import { defer, SimulatedChannel } from './simulated-channel.js';

export interface InlineLinkConfig {
  readonly module: SolverModule<unknown, unknown>;
  readonly concurrency: number;
  readonly workerData: unknown;
  /** The pool's clock. Frames take no time unless a fault delays them. Default `asyncScheduler`. */
  readonly clock?: SchedulerLike | undefined;
  /** Faults to inject, for all workers. Default: none. */
  readonly faults?: readonly LinkFault[] | undefined;
  readonly reportsMemory?: boolean | undefined;
  readonly recycleOn?: WorkerInit['recycleOn'];
  readonly sample?: WorkerInit['sample'];
  readonly cloneWarning?: CloneWarning | undefined;
}

/**
 * Creates links to workers that are not threads. They use the same runtime and the same cloned frames as threads, but
 * run on the caller's thread: a solver that blocks, blocks everything.
 */
export function inlineLinks(config: InlineLinkConfig): OpenLink {
  // The workers share the state of their solver, so they share the gate.
  const gate = new MicrotaskGate(afterMicrotasks);
  return (id, events) => new InlineLink(id, events, config, gate);
}

/**
 * Waits for 32 microtasks, which is enough for ten nested async functions. Waiting for the microtask queue to empty
 * would not work in virtual time.
 */
function afterMicrotasks(work: () => void, left = 32): void {
  defer(left > 1 ? () => afterMicrotasks(work, left - 1) : work);
}

/** Creates the links of an inline worker. */
export type InlineLinks = typeof inlineLinks;

type Failure = Pick<Loss, 'reason' | 'cause'>;

class InlineLink implements Link {
  readonly id: number;
  private phase: 'starting' | 'ready' | 'stopped' | 'gone' = 'starting';
  /** The worker has ended and runs nothing more. The link reports this after the frames that the worker sent before. */
  private dead = false;
  private exitRequested = false;
  private failure: Failure | undefined;
  private runningAtEnd: RunningLease[] | undefined;
  private resolveGone: () => void = () => undefined;
  private readonly whenGone: Promise<void>;
  private readonly block: LeaseBlock | undefined;
  private readonly revocable: RevocableTasks | undefined;
  private readonly codec: PoolCodec<never>;
  private readonly outboxReader: OutboxReader<never>;
  private readonly readFrame = createFrameReader();
  /**
   * A thread has no async context of the caller. Without a thread, the runtime runs in the context in which the worker
   * was started.
   */
  private readonly inContext = captureContext();
  private readonly down: SimulatedChannel;
  private readonly up: SimulatedChannel;
  private readonly runtime: SolverRuntime;
  private readonly events: LinkEvents;

  constructor(id: number, events: LinkEvents, config: InlineLinkConfig, gate: MicrotaskGate) {
    const { module, concurrency, workerData, clock = asyncScheduler, faults = [] } = config;
    const { reportsMemory = false, cloneWarning } = config;
    this.id = id;
    this.events = events;
    this.block = createLeaseBlock(concurrency);
    const shared = createSharedBuffer();
    this.revocable = shared && new RevocableTasks(new ThreadMemory(shared));
    this.codec = createPoolCodec({ cloneWarning });
    this.outboxReader = this.codec.createReader();
    this.whenGone = new Promise((resolve) => {
      this.resolveGone = resolve;
    });
    const faultsOf = (direction: LinkFault['direction']): LinkFault[] =>
      faults.filter((fault) => (fault.worker ?? id) === id && fault.direction === direction);
    this.down = new SimulatedChannel(clock, faultsOf('to-worker'));
    this.up = new SimulatedChannel(clock, faultsOf('from-worker'));
    this.runtime = new SolverRuntime(
      guardModule(module, () => this.dead),
      {
        workerId: id,
        concurrency,
        workerData: snapshot('workerData', workerData, {}),
        block: this.block,
        shared,
        clockOrigin: 0,
        reportsMemory,
        recycleOn: config.recycleOn,
        sample: config.sample,
        cloneWarning,
      },
      {
        post: (message, transfer) => this.post(message, transfer),
        gate,
        clockOrigin: 0,
        now: () => clock.now(),
        // All workers share one heap, so its size says nothing about one of them.
        memory: () => undefined,
        later: (work) => defer(() => this.inContext(work)),
        startTimer(work, ms) {
          const timer = clock.schedule(work, ms);
          return () => timer.unsubscribe();
        },
        leave: () => this.die(),
        exit: () => {
          this.exitRequested = true;
          this.die();
        },
      },
    );
    this.down.deliverLater(() => this.inContext(() => this.runtime.start()));
  }

  send(frame: DownFrame, transfer?: TransferList): number {
    if (this.phase === 'gone') return 0;
    const message = detach(this.codec.pack(frame, transfer), transfer);
    const copy = this.readFrame(message);
    if (frame.type === 'tasks' && !transfer) this.revocable?.add(frame.first, frame.values.length);
    if (frame.type === 'abort') markAborted(this.block, frame.leases);
    if (frame.type === 'stop' && frame.abort) markAborted(this.block);
    const { crash, times, ms } = this.down.next();
    if (crash) this.down.deliverLater(() => this.crash(), ms);
    for (const each of copies(copy, crash ? 0 : times))
      this.down.deliverLater(() => this.dead || this.inContext(() => this.runtime.receive(each)), ms);
    return serializedBytes(message);
  }

  revokeUnstarted(count: number): LeaseId[] | undefined {
    if (this.revocable) return this.dead ? [] : this.revocable.revoke(count);
    this.send({ type: 'return', count });
    return undefined;
  }

  terminate(): Promise<void> {
    this.exitRequested = true;
    this.end();
    // Do not wait for delayed frames: this is a forced termination.
    defer(() => this.gone());
    return this.whenGone;
  }

  keepProcessAlive(): void {}

  running(): readonly RunningLease[] | undefined {
    return this.dead ? this.runningAtEnd : runningLeases(this.block);
  }

  private post(message: unknown, transfer: TransferList | undefined): void {
    for (const frame of this.framesOf(detach(message, transfer))) {
      const { crash, times, ms } = this.up.next();
      if (crash) return this.crash(frame);
      for (const each of copies(frame, times)) this.up.deliverLater(() => this.receive(each), ms);
    }
  }

  private framesOf(message: unknown): UpFrame[] {
    if (isPacked(message)) return this.outboxReader.receive(message);
    const frame = message as UpFrame;
    return [frame.type === 'returned' && this.revocable ? this.revocable.returned(frame.leases) : frame];
  }

  private receive(frame: UpFrame): void {
    if (this.phase === 'gone') return;
    if (frame.type === 'failed') {
      const hook = this.phase === 'starting' ? 'setup' : 'onBroadcast';
      this.failure ??= { reason: `failed in ${hook}`, cause: decodeError(frame.error) };
      return this.gone();
    }
    if (frame.type === 'ready' || frame.type === 'stopped') this.phase = frame.type;
    this.events.frame(frame);
  }

  private crash(lost?: UpFrame): void {
    if (this.dead) return;
    this.die({ reason: 'crashed (injected fault)', cause: undefined });
    // If the lost frame held a single outcome, that task is charged an attempt, although it is no longer running.
    if (lost?.type === 'outcomes' && lost.values.length === 1)
      this.runningAtEnd = this.runningAtEnd?.concat({ tag: tagOf(lost.leases as LeaseId), since: 0 });
  }

  /** Ends the worker. Frames that it sent before are delivered first. */
  private die(failure?: Failure): void {
    if (!this.dead) this.failure ??= failure;
    this.end();
    this.up.deliverLater(() => this.gone());
  }

  private end(): void {
    if (this.dead) return;
    // Read the leases now: unlike in a thread, promises of the solvers continue and write into the block.
    this.runningAtEnd = runningLeases(this.block);
    this.dead = true;
  }

  private gone(): void {
    if (this.phase === 'gone') return;
    const { phase, exitRequested, failure } = this;
    this.end();
    this.phase = 'gone';
    this.resolveGone();
    if (!failure && (exitRequested || phase === 'stopped')) return this.events.exited();
    const reason = failure ?? { reason: 'exited unexpectedly', cause: undefined };
    this.events.lost({ ...reason, exitCode: undefined, atStart: phase === 'starting', forced: false });
  }
}

/** Returns one copy of a frame for each time that it arrives. */
function copies<F>(frame: F, times: number): F[] {
  if (times < 2) return times === 0 ? [] : [frame];
  try {
    return [structuredClone(frame), frame];
  } catch {
    // The frame holds something that can only be transferred.
    return [frame];
  }
}
