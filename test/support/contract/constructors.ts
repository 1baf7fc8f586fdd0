import type { OpenPoolOptions, Pool, PoolOptions, Scheduler, SolveOptions, WorkerPool } from 'rearguard';
import { openPool, workerPool } from 'rearguard';
import { natsPool, openNatsPool, serveWorkers } from 'rearguard/nats';
import { type InlineNats, inlineNats } from 'rearguard/testing';
import { afterEach, describe } from 'vitest';
import { entries, note, numbersOf, once, openLedger } from '../../fixtures/contract-ledger.mjs';
import { expectNothingLeftBehind } from '../footprint.js';
import { expectConservation, expectEnd, fixture } from '../mission.js';
import { natsServer } from '../nats/server.js';

/** A task for `fixtures/contract.worker.mjs`. */
export interface Job {
  readonly n: number;
  /** Waits until the test opens this gate, or until it is aborted. */
  readonly gate?: number;
  readonly fault?: 'throw' | 'rejectUndefined' | 'exit' | 'uncaught' | 'unhandled' | 'outOfMemory' | 'spin' | 'hang';
  /** Number of attempts with the fault. Default: all. */
  readonly times?: number;
  /** Default: `n`. */
  readonly answer?: 'value' | 'context' | 'heard' | 'function';
  readonly value?: unknown;
  /** Number of results of a generator. */
  readonly values?: number;
  readonly children?: readonly Job[];
  readonly print?: string;
  readonly report?: string;
}

type OfWorkers = 'size' | 'concurrency' | 'env' | 'resourceLimits' | 'recycle' | 'startTimeout' | 'setupData' | 'logs';
type OfBoth = 'queueCapacity' | 'batch' | 'rate' | 'window' | 'grace' | 'stopTimeout';
type CrewOptions = Pick<PoolOptions, OfWorkers> & { readonly worker: URL };
export type MissionOptions = Pick<PoolOptions<Job>, OfBoth> & SolveOptions<Job, unknown> & { logs?: 'capture' };
type CallsOptions = Pick<OpenPoolOptions<Job>, OfBoth | 'maxQueue' | 'perKey' | 'patience'>;
type Event = 'setup' | 'teardown' | 'start' | 'end' | 'abort' | 'yield';

/** All that differs between one machine and many. */
interface Constructors {
  mission(scheduler: Scheduler<Job>, options?: MissionOptions): WorkerPool<unknown>;
  open(options?: CallsOptions): Pool<Job, unknown>;
  /** Sends the workers home, if they outlive their pool. */
  dismiss(): Promise<void>;
  /** Starts the pool, and returns the error of whoever owns the workers. A run outlives a host that fails. */
  failure(pool$: WorkerPool<unknown>): Promise<Error>;
}

/** `onTestFinished` would come after the check that nothing is left behind. */
const cleanUps: (() => Promise<void>)[] = [];

const oneMachine = ({ worker, ...crew }: CrewOptions): Constructors => ({
  mission: (scheduler, options) => workerPool<Job, unknown>({ ...crew, ...options, worker, scheduler }),
  open: (options) => openPool<Job, unknown>(worker, { ...crew, ...options }),
  dismiss: async () => undefined,
  failure: (pool$) => new Promise((error) => pool$.subscribe({ error })),
});

function manyMachines(crew: CrewOptions, connection: string | InlineNats): Constructors {
  const where = { connection, name: `contract-${crypto.randomUUID().slice(0, 8)}` };
  const host = serveWorkers<Job, unknown>({ ...where, ...crew });
  return {
    mission: (scheduler, options) => natsPool<Job, unknown>({ ...where, ...options, scheduler }),
    open: (options) => openNatsPool<Job, unknown>({ ...where, ...options }),
    dismiss: () => host.close().catch(() => undefined),
    failure(pool$) {
      pool$.subscribe({ error: () => undefined });
      return host.closed.catch((error) => error);
    },
  };
}

/** Workers (one by default), the pools on them, and what they have done. After the test, the books must be closed. */
function crewOf(construct: (crew: CrewOptions) => Constructors, options: Partial<CrewOptions> = {}) {
  const ledger = openLedger();
  const made = construct({ worker: fixture('contract.worker.mjs'), size: 1, setupData: ledger, ...options });
  cleanUps.push(made.dismiss);
  const all = (event: Event): number[] => numbersOf(ledger, event);
  return {
    ...made,
    mission: (scheduler: Scheduler<Job>, options?: MissionOptions) => audited(made.mission(scheduler, options)),
    open: (options?: CallsOptions) => audited(made.open(options)),
    openGate: (gate: number): void => note(ledger, 'open', gate),
    /** The tasks that this has happened to, in order. */
    all,
    seen: (event: Event, count = 1): Promise<void> => once(ledger, () => all(event).length >= count),
    /** The most of these tasks that ran at a time. */
    peak(which: (n: number) => boolean = () => true): number {
      let running = 0;
      const steps = entries(ledger).filter(({ event, n }) => (event === 'start' || event === 'end') && which(n));
      return Math.max(...steps.map(({ event }) => (event === 'start' ? ++running : --running)));
    },
  };
}

function audited<P extends WorkerPool<unknown> | Pool<Job, unknown>>(pool: P): P {
  const watching = pool.status$.subscribe(expectConservation);
  cleanUps.push(async () => {
    await pool.terminate();
    await expectEnd(pool);
    watching.unsubscribe();
  });
  return pool;
}

/** Runs the same tests on one machine and on many, without a server. With `REAL_NATS`, it runs them on a real server instead. */
export function describeBoth(tests: (hire: (options?: Partial<CrewOptions>) => ReturnType<typeof crewOf>) => void) {
  expectNothingLeftBehind();
  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
  });
  if (process.env.REAL_NATS) {
    describe('on many machines with a server', () => {
      const server = natsServer();
      tests((options) => crewOf((crew) => manyMachines(crew, server().url), options));
    });
    return;
  }
  describe('on one machine', () => tests((options) => crewOf(oneMachine, options)));
  describe('on many machines', () => tests((options) => crewOf((crew) => manyMachines(crew, inlineNats()), options)));
}
