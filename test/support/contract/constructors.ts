import type { CreatePoolOptions, Pool, PoolObservable, PoolOptions, Scheduler, SolveOptions } from 'rearguard';
import { createPool, namedSolver, workerPool } from 'rearguard';
import { afterEach, describe } from 'vitest';
import { entries, logEvent, numbersOf, once, openLedger } from '../../fixtures/contract/ledger.mjs';
import { expectNothingLeftBehind } from '../leaks.js';
import { expectConservation, expectEnd, fixture } from '../pools.js';

/** A task for `fixtures/contract/contract.worker.mjs`. */
export interface Job {
  readonly n: number;
  /** Waits until the test opens this gate, or until it is aborted. */
  readonly gate?: number;
  readonly fault?: 'throw' | 'rejectUndefined' | 'exit' | 'uncaught' | 'unhandled' | 'outOfMemory' | 'spin' | 'hang';
  /** Number of attempts with the fault. Default: all. */
  readonly times?: number;
  /** Default: `n`. */
  readonly answer?: 'value' | 'context' | 'observed' | 'function';
  readonly value?: unknown;
  /** The number of results that a generator yields. */
  readonly values?: number;
  readonly children?: readonly Job[];
  readonly report?: string;
}

type OfWorkers = 'size' | 'concurrencyPerWorker' | 'env' | 'resourceLimits' | 'recycle' | 'startTimeout' | 'workerData';
type OfBoth = 'queueCapacity' | 'rate' | 'gracePeriod' | 'stopTimeout';
type HarnessOptions = Pick<PoolOptions, OfWorkers> & { readonly worker: URL };
export type RunOptions = Pick<PoolOptions, OfBoth> & SolveOptions<Job, unknown>;
type CallsOptions = Pick<CreatePoolOptions, OfBoth | 'maxQueue' | 'perKey'>;
type Event = 'setup' | 'teardown' | 'start' | 'end' | 'abort' | 'yield';

/** `onTestFinished` would come after the check that nothing is left behind. */
const cleanUps: (() => Promise<void>)[] = [];

/**
 * Creates a harness with workers (one by default), their pools and an activity log. Every task must be accounted for
 * after the test.
 */
function createHarness(options: Partial<HarnessOptions> = {}) {
  const ledger = openLedger();
  const { worker, ...poolOptions } = {
    worker: fixture('contract/contract.worker.mjs'),
    size: 1,
    workerData: ledger,
    ...options,
  };
  const all = (event: Event): number[] => numbersOf(ledger, event);
  return {
    poolOf: (scheduler: Scheduler<Job>, options?: RunOptions, solver?: string) =>
      audited(
        workerPool<Job, unknown>({
          ...poolOptions,
          ...options,
          worker: solver ? namedSolver(worker, solver) : worker,
          scheduler,
        }),
      ),
    open: (options?: CallsOptions) => audited(createPool<Job, unknown>(worker, { ...poolOptions, ...options })),
    openGate: (gate: number): void => logEvent(ledger, 'open', gate),
    /** Returns the tasks for which this event was logged, in order. */
    all,
    seen: (event: Event, count = 1): Promise<void> => once(ledger, () => all(event).length >= count),
    /** Returns the peak concurrency among these tasks. */
    peak(which: (n: number) => boolean = () => true): number {
      let running = 0;
      const steps = entries(ledger).filter(({ event, n }) => (event === 'start' || event === 'end') && which(n));
      return Math.max(...steps.map(({ event }) => (event === 'start' ? ++running : --running)));
    },
  };
}

function audited<P extends PoolObservable<unknown> | Pool<Job, unknown>>(pool: P): P {
  const watching = pool.status$.subscribe(expectConservation);
  cleanUps.push(async () => {
    await pool.terminate();
    await expectEnd(pool);
    watching.unsubscribe();
  });
  return pool;
}

/** Runs the tests, and checks after each one that its pools accounted for every task and leaked nothing. */
export function describeContract(tests: (create: typeof createHarness) => void) {
  expectNothingLeftBehind();
  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
  });
  describe('on worker threads', () => tests(createHarness));
}
