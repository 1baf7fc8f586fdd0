import { asyncScheduler, type SchedulerLike } from 'rxjs';
import { captureContext } from '#platform';
import type { LinkFault } from '../../contract/link-fault.js';
import type { SolverModule } from '../../contract/solver.js';
import type { LeaseId } from '../../contract/task.js';
import type { TransferList } from '../../contract/transfer-list.js';
import { decodeError } from '../../wire/decode-registered-error.js';
import { createBatchClaims, RevocableBatches, sendRevocable } from '../../wire/shared-batch-claims.js';
import {
  createLeaseBlock,
  type LeaseBlock,
  markAborted,
  type RunningLease,
  runningLeases,
} from '../../wire/shared-lease-state.js';
import type { DownFrame, UpFrame } from '../../wire/worker-frames.js';
import { SolverRuntime } from '../../worker/solver-runtime.js';
import type { Link, LinkEvents, Loss, OpenLink } from '../link.js';
import { REFUSED, refuseWorkers } from './refuse-worker-results.js';
import { SimulatedChannel, soon } from './simulated-channel.js';
import { stopAfterCrash } from './stop-after-crash.js';

export interface InlineLinkConfig {
  readonly module: SolverModule<unknown, unknown>;
  readonly concurrency: number;
  readonly setupData: unknown;
  /** The pool's clock. Frames take no time unless a fault delays them. Default `asyncScheduler`. */
  readonly clock?: SchedulerLike | undefined;
  /** Faults to inject, for all workers. Default: none. */
  readonly faults?: readonly LinkFault[] | undefined;
  readonly reportsMemory?: boolean | undefined;
  readonly checkClones?: boolean | undefined;
}

/**
 * Creates links to workers that are not threads. They use the same runtime and the same cloned frames as threads, but
 * run on the caller's thread: a solver that blocks, blocks everything.
 */
export function inlineLinks(config: InlineLinkConfig): OpenLink {
  return (id, events) => new InlineLink(id, events, config);
}

/** Creates the links of an inline worker. */
export type InlineLinks = typeof inlineLinks;

class InlineLink implements Link {
  readonly id: number;
  private phase: 'starting' | 'ready' | 'stopped' | 'gone' = 'starting';
  /** The worker has ended and runs nothing more. The link reports this after the frames that the worker sent before. */
  private dead = false;
  private exitRequested = false;
  private failure: Pick<Loss, 'reason' | 'cause' | 'isPermanent'> | undefined;
  private runningAtEnd: RunningLease[] | undefined;
  private resolveGone: () => void = () => undefined;
  private readonly whenGone: Promise<void>;
  private readonly block: LeaseBlock | undefined;
  private readonly batches: RevocableBatches | undefined;
  /**
   * A thread has no async context of the caller. Without a thread, the runtime runs in the context in which the worker
   * was started.
   */
  private readonly inContext = captureContext();
  private readonly down: SimulatedChannel;
  private readonly up: SimulatedChannel;
  private readonly runtime: SolverRuntime;
  private readonly events: LinkEvents;

  constructor(id: number, events: LinkEvents, config: InlineLinkConfig) {
    const { module, concurrency, setupData, clock = asyncScheduler, faults = [] } = config;
    const { reportsMemory = false, checkClones = false } = config;
    this.id = id;
    this.events = events;
    this.block = createLeaseBlock(concurrency);
    const batchClaims = createBatchClaims();
    this.batches = batchClaims && new RevocableBatches(batchClaims);
    this.whenGone = new Promise((resolve) => {
      this.resolveGone = resolve;
    });
    const workerFaults = faults.filter(({ worker = id }) => worker === id);
    this.down = new SimulatedChannel(
      clock,
      workerFaults.filter(({ direction }) => direction === 'to-worker'),
    );
    this.up = new SimulatedChannel(
      clock,
      workerFaults.filter(({ direction }) => direction === 'from-worker'),
    );
    this.runtime = new SolverRuntime(
      stopAfterCrash(
        refuseWorkers(module, () => this.refuse()),
        () => this.dead,
      ),
      {
        workerId: id,
        concurrency,
        setupData: structuredClone(setupData),
        block: this.block,
        claims: batchClaims,
        clockOrigin: 0,
        reportsMemory,
        checkClones,
      },
      {
        post: (frame, transfer) => this.post(frame, transfer),
        clockOrigin: 0,
        now: () => clock.now(),
        // All workers share one heap, so its size says nothing about one of them.
        memory: () => undefined,
        later: (work) => soon(() => this.inContext(work)),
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

  send(frame: DownFrame, transfer?: TransferList): void {
    if (this.phase === 'gone') return;
    const copy = this.cloned(frame, transfer);
    if (frame.type === 'abort') markAborted(this.block, frame.leases);
    if (frame.type === 'stop' && frame.abort) markAborted(this.block);
    const { crash, times, ms } = this.down.next();
    if (crash) return this.down.deliverLater(() => this.crash(), ms);
    for (const each of copies(copy, times))
      this.down.deliverLater(() => this.dead || this.inContext(() => this.runtime.receive(each)), ms);
  }

  revokeUnstarted(count: number): LeaseId[] | undefined {
    if (this.batches) return this.dead ? [] : this.batches.revokeUnstarted(count);
    this.send({ type: 'return', count });
    return undefined;
  }

  terminate(): Promise<void> {
    this.exitRequested = true;
    this.end();
    // Do not wait for delayed frames: this is an end by force.
    soon(() => this.gone());
    return this.whenGone;
  }

  keepProcessAlive(): void {}

  running(): readonly RunningLease[] | undefined {
    return this.dead ? this.runningAtEnd : runningLeases(this.block);
  }

  private cloned(frame: DownFrame, transfer: TransferList | undefined): DownFrame {
    if (frame.type !== 'tasks' || transfer?.length) return clone(frame, transfer);
    let copy: DownFrame = frame;
    sendRevocable(frame, this.batches, (revocable) => {
      copy = clone(revocable, undefined);
    });
    return copy;
  }

  private post(frame: UpFrame, transfer: TransferList | undefined): void {
    const copy = clone(frame, transfer);
    const { crash, times, ms } = this.up.next();
    if (crash) return this.crash();
    for (const each of copies(copy, times)) this.up.deliverLater(() => this.receive(each), ms);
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

  private crash(): void {
    if (this.dead) return;
    this.failure ??= { reason: 'crashed (injected fault)', cause: undefined };
    this.die();
  }

  private refuse(): void {
    if (this.dead) return;
    this.failure ??= { reason: REFUSED, cause: undefined, isPermanent: true };
    this.die();
  }

  /** Ends the worker. Frames that it sent before are delivered first. */
  private die(): void {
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
    const why = failure ?? { reason: 'went away', cause: undefined };
    this.events.lost({ ...why, exitCode: undefined, atStart: phase === 'starting', forced: false });
  }
}

function clone<F>(frame: F, transfer: TransferList | undefined): F {
  return structuredClone(frame, { transfer: [...(transfer ?? [])] as never });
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
