import { VirtualTimeScheduler } from 'rxjs';
import type { LeaseId } from '../../../src/base/contract/task.js';
import type { RunningLease } from '../../../src/base/wire/shared-lease-state.js';
import type { DownFrame, MemoryUse } from '../../../src/base/wire/worker-frames.js';
import { Crew, type CrewConfig } from '../../../src/workers/crew.js';
import type { Link, LinkEvents, Loss } from '../../../src/workers/link/link.js';

/** A fake worker that the test controls. */
export class FakeLink implements Link {
  readonly id: number;
  readonly sent: DownFrame[] = [];
  terminations = 0;
  collections = 0;
  /** The count of each request to give back tasks. `gives` is the answer. */
  readonly asked: number[] = [];
  gives: LeaseId[] | undefined;
  held = true;
  /** Content of the lease block. */
  cells: readonly RunningLease[] | undefined = [];
  /** Makes the link refuse the next frame. */
  isStubborn = false;
  private readonly events: LinkEvents;

  constructor(id: number, events: LinkEvents) {
    this.id = id;
    this.events = events;
  }

  send(frame: DownFrame): number {
    if (this.isStubborn) throw new Error('could not be cloned');
    this.sent.push(frame);
    return 0;
  }

  revokeUnstarted(count: number): LeaseId[] | undefined {
    this.asked.push(count);
    return this.gives;
  }

  async terminate(): Promise<void> {
    this.terminations++;
  }

  collect(): void {
    this.collections++;
  }

  keepProcessAlive(keeps: boolean): void {
    this.held = keeps;
  }

  running(): readonly RunningLease[] | undefined {
    return this.cells;
  }

  /** Types of the frames that were sent to the worker. Broadcasts include their message. */
  get heard(): string[] {
    return this.sent.map((frame) => (frame.type === 'broadcast' ? `broadcast ${frame.message}` : frame.type));
  }

  ready(): void {
    this.events.frame({ type: 'ready' });
  }

  returns(...leases: LeaseId[]): void {
    this.events.frame({ type: 'returned', leases });
  }

  answers(count: number, { memory }: { memory?: MemoryUse } = {}): void {
    this.events.frame({
      type: 'outcomes',
      bytes: 0,
      leases: 0,
      values: new Array(count).fill('done'),
      failed: undefined,
      children: undefined,
      ranMs: count,
      times: undefined,
      memory,
    });
  }

  /** Reports that the thread has exited as requested. */
  exits(): void {
    this.events.exited();
  }

  saysStopped(): void {
    this.events.frame({ type: 'stopped', error: undefined });
  }

  /** Reports `stopped`, then exits. */
  stops(): void {
    this.saysStopped();
    this.exits();
  }

  /** Reports that the worker was lost unexpectedly. */
  dies(loss: Partial<Loss> = {}): void {
    this.events.lost({
      reason: 'exited with code 3',
      exitCode: 3,
      cause: undefined,
      atStart: false,
      forced: false,
      ...loss,
    });
  }
}

/** A crew of fake workers in virtual time, with a log of what the crew reports. */
export class Crewing {
  readonly clock = new VirtualTimeScheduler();
  readonly links: FakeLink[] = [];
  readonly log: string[] = [];
  readonly losses: Loss[] = [];
  readonly crew: Crew;
  /** Called after each new line of the log. */
  whenLogged: (line: string) => void = () => undefined;

  constructor(config: Partial<CrewConfig> = {}) {
    const note = (line: string): void => {
      this.log.push(line);
      this.whenLogged(line);
    };
    this.crew = new Crew(
      {
        size: { min: 1, max: 1 },
        idleTimeout: 10_000,
        stopTimeout: 5_000,
        recycle: {},
        clock: this.clock,
        open: (id, events) => {
          const link = new FakeLink(id, events);
          this.links.push(link);
          return link;
        },
        ...config,
      },
      {
        joined: (id) => note(`joined ${id}`),
        startCancelled: (id) => note(`cancelled ${id}`),
        frame: (id, { type }) => note(`frame ${id} ${type}`),
        state: (id, state) => note(`${id} is ${state}`),
        lost: (id, loss) => {
          this.losses.push(loss);
          note(`lost ${id}`);
        },
        retiring: (id) => note(`retiring ${id}`),
        workerExited: (id, replaced) => note(`left ${id}${replaced ? ', struck off' : ''}`),
        outage: (outage) => note(outage ? `out since ${outage.since}: ${outage.loss.reason}` : 'back'),
        noWorkersLeft: ({ reason }) => note(`deserted: ${reason}`),
      },
    );
    this.crew.start();
  }

  /** Returns the link of worker `id`. The first is 1. */
  link(id: number): FakeLink {
    const link = this.links[id - 1];
    if (!link) throw new Error(`worker ${id} was not started`);
    return link;
  }

  /** Reports `ready` for all workers that were started and are not ready yet. */
  allReady(): this {
    for (const link of this.links) link.ready();
    return this;
  }

  give(id: number, count = 1): void {
    const values = new Array(count).fill('task');
    this.crew.send(id, { type: 'tasks', first: 0, values, ids: 0, attempts: undefined, timed: false, credit: 1 });
  }

  /** Advances virtual time. */
  pass(ms: number): void {
    const { clock } = this;
    clock.maxFrames = clock.frame + ms;
    clock.schedule(() => undefined, ms);
    clock.flush();
  }

  /** Returns the log lines since the last call. */
  said(): string[] {
    return this.log.splice(0);
  }
}
