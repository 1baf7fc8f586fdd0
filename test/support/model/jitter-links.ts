import type { SolverModule } from '../../../src/base/contract/solver.js';
import type { LeaseId } from '../../../src/base/contract/task.js';
import { isPacked, type Packed } from '../../../src/base/serialization/value-format.js';
import { ValueWriter } from '../../../src/base/serialization/value-writer.js';
import { packDown, unpackDown } from '../../../src/base/wire/frame-codec.js';
import { AnswerReader } from '../../../src/base/wire/outbox-reader.js';
import {
  createLeaseBlock,
  markAborted,
  type RunningLease,
  runningLeases,
} from '../../../src/base/wire/shared-lease-state.js';
import { createSharedBuffer, ThreadMemory } from '../../../src/base/wire/shared-memory.js';
import { RevocableTasks } from '../../../src/base/wire/task-claims.js';
import type { DownFrame, UpFrame } from '../../../src/base/wire/worker-frames.js';
import { SolverRuntime } from '../../../src/worker/solver-runtime.js';
import type { Link, LinkEvents, OpenLink } from '../../../src/workers/link/link.js';

/** Returns a random integer that is at least 0 and less than `below`. */
export type Random = (below: number) => number;

export interface JitterConfig {
  readonly module: SolverModule<unknown, unknown>;
  readonly concurrency: number;
  readonly random: Random;
  now(): number;
  /** By worker id: the number of the frame with which the worker is lost, counted over both directions. */
  readonly losses: ReadonlyMap<number, number>;
  /** Whether the lease block tells what a lost worker was running. */
  readonly running: 'known' | 'unknown';
  /** Called when a frame is on its way to a worker. */
  sent?(frame: DownFrame): void;
}

/** The links, and what happened to their workers. */
export interface Jitter {
  readonly open: OpenLink;
  /** Ends a worker at once, as a solver that exits does. */
  kill(id: number): void;
  /** Whether the worker's thread is alive. */
  isAlive(id: number): boolean;
  opened: number;
  lost: number;
  /** Number of links that were told to terminate their workers. */
  terminated: number;
  /** Number of links that have reported their end. */
  ended: number;
}

/**
 * Links to workers on this thread. Each frame takes a random time: a few microtasks or turns of the event loop.
 * Each direction keeps its order; nothing else is guaranteed. The worker runtime is the real one.
 */
export function jitterLinks(config: JitterConfig): Jitter {
  const links = new Map<number, JitterLink>();
  const jitter: Jitter = {
    open: (id, events) => {
      jitter.opened++;
      const link: JitterLink = new JitterLink(id, config, {
        frame: (frame) => events.frame(frame),
        lost(loss) {
          jitter.lost++;
          jitter.ended++;
          events.lost(loss);
        },
        exited() {
          jitter.ended++;
          if (link.wasTerminated) jitter.terminated++;
          events.exited();
        },
      });
      links.set(id, link);
      return link;
    },
    kill: (id) => links.get(id)?.kill(),
    isAlive: (id) => links.get(id)?.isAlive ?? false,
    opened: 0,
    lost: 0,
    terminated: 0,
    ended: 0,
  };
  return jitter;
}

/** Delivers in order, each item after its own random delay. */
class Lane {
  private tail: Promise<void> = Promise.resolve();
  private readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  carry(deliver: () => void): void {
    this.tail = this.tail.then(() => this.while()).then(deliver);
  }

  private async while(): Promise<void> {
    const turns = Math.max(0, this.random(6) - 3);
    for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve));
    for (let i = this.random(4); i > 0; i--) await undefined;
  }
}

class JitterLink implements Link {
  readonly id: number;
  wasTerminated = false;
  private frames = 0;
  /** The thread has ended: ignore everything that the runtime does from now on. */
  private dead = false;
  private gone = false;
  private remains: readonly RunningLease[] | undefined;
  private readonly block: ReturnType<typeof createLeaseBlock>;
  private readonly revocable: RevocableTasks | undefined;
  private readonly answers = new AnswerReader();
  private readonly down: Lane;
  private readonly up: Lane;
  private readonly runtime: SolverRuntime;
  private readonly config: JitterConfig;
  private readonly events: LinkEvents;

  constructor(id: number, config: JitterConfig, events: LinkEvents) {
    const { module, concurrency, random, running } = config;
    this.id = id;
    this.config = config;
    this.events = events;
    this.block = running === 'known' ? createLeaseBlock(concurrency) : undefined;
    const shared = running === 'known' ? createSharedBuffer() : undefined;
    this.revocable = shared && new RevocableTasks(new ThreadMemory(shared));
    this.down = new Lane(random);
    this.up = new Lane(random);
    this.runtime = new SolverRuntime(
      module,
      {
        workerId: id,
        concurrency,
        setupData: undefined,
        block: this.block,
        shared,
        clockOrigin: 0,
        reportsMemory: false,
        checkClones: true,
      },
      {
        post: (frame) => this.post(frame),
        clockOrigin: 0,
        now: () => config.now(),
        memory: () => undefined,
        later: (work) => void setImmediate(() => this.dead || work()),
        leave: () => this.end(undefined),
        exit: () => this.end(undefined),
      },
    );
    this.down.carry(() => this.dead || this.runtime.start());
  }

  get isAlive(): boolean {
    return !this.dead;
  }

  send(frame: DownFrame): number {
    const copy = unpackDown(structuredClone(packDown(frame, new ValueWriter({ checkClones: true }))));
    if (frame.type === 'tasks') this.revocable?.add(frame.first, frame.values.length);
    this.config.sent?.(frame);
    if (frame.type === 'abort') markAborted(this.block, frame.leases);
    else if (frame.type === 'stop' && frame.abort) markAborted(this.block);
    this.down.carry(() => {
      if (!this.dead && !this.isFatal()) this.runtime.receive(copy);
    });
    return 0;
  }

  revokeUnstarted(count: number): LeaseId[] | undefined {
    if (this.revocable) return this.revocable.revoke(count);
    this.send({ type: 'return', count });
    return undefined;
  }

  async terminate(): Promise<void> {
    this.wasTerminated = !this.dead;
    this.end(undefined);
  }

  keepProcessAlive(): void {}

  kill(): void {
    this.end('was lost with a task');
  }

  running(): readonly RunningLease[] | undefined {
    return this.dead ? this.remains : runningLeases(this.block);
  }

  private post(message: UpFrame | Packed): void {
    const copy = structuredClone(message);
    if (this.dead || this.isFatal()) return;
    this.up.carry(() => this.gone || this.receive(copy));
  }

  private receive(message: UpFrame | Packed): void {
    if (isPacked(message)) this.report(this.answers.receive(message));
    else
      this.report([message.type === 'returned' && this.revocable ? this.revocable.returned(message.leases) : message]);
  }

  private report(frames: readonly UpFrame[]): void {
    for (const frame of frames) this.events.frame(frame);
  }

  /** Counts a frame. Returns true if the worker is lost with it. */
  private isFatal(): boolean {
    if (++this.frames !== this.config.losses.get(this.id)) return false;
    this.end('was lost with a frame');
    return true;
  }

  /** Reports the end, after everything that was sent before it. */
  private end(reason: string | undefined): void {
    if (this.dead) return;
    this.remains = runningLeases(this.block);
    this.dead = true;
    this.up.carry(() => {
      if (this.gone) return;
      this.gone = true;
      if (reason === undefined) this.events.exited();
      else
        this.events.lost({ reason, exitCode: undefined, cause: undefined, atStart: this.frames <= 1, forced: false });
    });
  }
}
