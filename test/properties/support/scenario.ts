import * as fc from 'fast-check';
import type { CreatePoolOptions } from 'rearguard';
import type { LinkFault } from 'rearguard/testing';

export type Rate = NonNullable<CreatePoolOptions['rate']>;
type PerKey = NonNullable<CreatePoolOptions['perKey']>;

/** A task that tells the solver what to do. */
export interface Job {
  readonly id: string;
  /** Duration of an attempt, or of each part. With 0, the solver is synchronous. */
  readonly ms: number;
  /** Number of attempts that fail before one succeeds. */
  readonly failures?: number;
  /** `hang` waits for the abort signal, and `block` ignores it. Without a timeout, both throw instead. */
  readonly failsBy?: 'throw' | 'hang' | 'block';
  /** The first execution throws a `RetryAfterError` with this delay. */
  readonly retryAfter?: number | undefined;
  /** The solver is a generator that yields this many results. */
  readonly parts?: number | undefined;
  readonly children?: readonly Job[];
  readonly key?: string;
  readonly priority?: number;
}

/** A user of the pool: one stream, or one `run()` call for each job. */
export interface Client {
  readonly api: 'run' | 'solve' | 'iterate' | 'processResult' | 'onOutcome';
  readonly jobs: readonly Job[];
  readonly startAt?: number;
  /** Time between two jobs. */
  readonly produceMs?: number;
  /** Time that the loop, `processResult` or `onOutcome` takes for each result. */
  readonly consumeMs?: number;
  /** Aborts the stream, or every second call, this long after the start. */
  readonly abortAfter?: number | undefined;
  /** Aborts from within the consumer, at the result with this number. */
  readonly abortAtResult?: number | undefined;
  readonly order?: 'none' | 'ordered' | 'priority';
  readonly perKey?: PerKey | undefined;
  readonly retries?: number;
  readonly retryDelay?: number;
  readonly timeout?: number | undefined;
  readonly maxCrashes?: number;
}

export type Action = { readonly at: number } & (
  | { readonly do: 'pause'; readonly ms: number }
  | { readonly do: 'resize'; readonly size: Size }
  | { readonly do: 'setRate'; readonly rate: Rate | undefined }
  | { readonly do: 'close' | 'close and cancel' | 'terminate' }
);

export type Size = number | { readonly min: number; readonly max: number };

export interface Scenario {
  readonly pool: CreatePoolOptions & { readonly size: Size; readonly concurrencyPerWorker: number };
  readonly clients: readonly Client[];
  readonly actions: readonly Action[];
  readonly faults: readonly LinkFault[];
  /** False on a page that is not cross-origin isolated. */
  readonly hasSharedMemory: boolean;
}

type Arbitraries<T> = { readonly [K in keyof T]?: fc.Arbitrary<T[K]> };

/** What a property adds to, or replaces in, a scenario in which nothing goes wrong. */
export interface Variation {
  readonly job?: Arbitraries<Job>;
  readonly client?: Arbitraries<Client>;
  readonly pool?: Arbitraries<Scenario['pool']>;
  readonly actions?: fc.Arbitrary<Action>;
  readonly faults?: fc.Arbitrary<LinkFault>;
  readonly maxClients?: number;
}

export const oneOf = <const T extends unknown[]>(...values: T): fc.Arbitrary<T[number]> => fc.constantFrom(...values);

/** Returns `usual` three times out of four. */
export const mostly = <const U, T>(usual: U, rare: fc.Arbitrary<T>): fc.Arbitrary<U | T> =>
  fc.oneof({ withCrossShrink: true }, { weight: 3, arbitrary: fc.constant(usual) }, rare);

const record = <T>(model: Arbitraries<T>) => fc.record(model as never, { noNullPrototype: true }) as fc.Arbitrary<T>;
const upTo = (max: number) => fc.integer({ min: 1, max });
const few = <T>(item: fc.Arbitrary<T> | undefined): fc.Arbitrary<readonly T[]> =>
  item ? fc.array(item, { maxLength: 3 }) : fc.constant([]);

export const moments = fc.oneof(fc.nat(20), fc.nat(400));
export const sizes = oneOf(1, 2, 3, { min: 0, max: 2 }, { min: 1, max: 4 });
export const rates = record<Rate>({ limit: upTo(4), interval: oneOf(7, 50) });
export const keyLimits = record<PerKey>({
  concurrency: oneOf(1, 2, Number.POSITIVE_INFINITY),
  rate: mostly(undefined, rates),
  fair: fc.boolean(),
});

export const pauses = fc.record({ at: moments, do: oneOf('pause'), ms: oneOf(1, 30, 2_000) });
export const resizes = fc.record({ at: moments, do: oneOf('resize'), size: sizes });
export const rateChanges = fc.record({ at: moments, do: oneOf('setRate'), rate: fc.option(rates, { nil: undefined }) });
export const shutdowns = fc.record({ at: moments, do: oneOf('close', 'close and cancel', 'terminate') });

// Frame 1 from a worker is `ready`. Workers that fail to start have tests of their own.
const frames = { worker: upTo(4), frame: fc.integer({ min: 2, max: 8 }), direction: oneOf('to-worker', 'from-worker') };
export const crashes = record<LinkFault>({ ...frames, do: oneOf('crash') });
export const delays = record<LinkFault>({ ...frames, do: oneOf('delay'), duration: upTo(15) });
export const duplicates = record<LinkFault>({ ...frames, do: oneOf('duplicate') });

const plainJob: Arbitraries<Job> = { ms: oneOf(0, 0, 1, 3, 30), key: oneOf('a', 'b', 'c'), priority: fc.nat(2) };
export const failures = mostly(0, oneOf(1, 2, Number.POSITIVE_INFINITY));
export const children = mostly([], few(record<Job>({ ...plainJob, failures, children: few(record<Job>(plainJob)) })));

export function scenarios({ job, client, pool, actions, faults, maxClients = 3 }: Variation): fc.Arbitrary<Scenario> {
  const clients = record<Client>({
    api: oneOf('solve', 'run', 'iterate', 'processResult', 'onOutcome'),
    jobs: fc.array(record<Job>({ ...plainJob, ...job }), { maxLength: 20, size: 'max' }),
    startAt: mostly(0, moments),
    produceMs: mostly(0, oneOf(1, 10)),
    consumeMs: oneOf(0, 2, 20),
    order: oneOf('none', 'ordered', 'priority'),
    retries: fc.nat(2),
    retryDelay: oneOf(0, 5, 100),
    ...client,
  });
  return record<Scenario>({
    pool: record<Scenario['pool']>({
      size: sizes,
      concurrencyPerWorker: oneOf(1, 1, 2, 3),
      queueCapacity: oneOf(undefined, 1, 4),
      idleTimeout: oneOf(undefined, 20),
      ...pool,
    }),
    clients: fc.array(clients, { minLength: 1, maxLength: maxClients }),
    actions: few(actions),
    faults: few(faults),
    hasSharedMemory: fc.boolean(),
  }).map((scenario) => ({ ...scenario, clients: scenario.clients.map(normalize) }));
}

/** Gives each job a unique id, and removes the combinations that the API rejects or that could never finish. */
function normalize(client: Client, index: number): Client {
  const { api, order, perKey, timeout } = client;
  const allowsParts = api === 'solve' || api === 'iterate' || api === 'processResult';
  const normalizeJobs = (jobs: readonly Job[], parent: string): Job[] =>
    jobs.map((job, i) => ({
      ...job,
      id: `${parent}.${i}`,
      ...(job.children && { children: api === 'run' ? [] : normalizeJobs(job.children, `${parent}.${i}`) }),
      ...(job.failsBy && timeout === undefined && { failsBy: 'throw' }),
      // Without shared memory, a timeout includes the time that a generator waits for its consumer.
      ...('parts' in job && (!allowsParts || timeout !== undefined) && { parts: undefined }),
    }));
  return {
    ...client,
    jobs: normalizeJobs(client.jobs, `${index}`),
    ...(perKey && order === 'ordered' && { perKey: { ...perKey, fair: false } }),
    ...(api === 'run' && order === 'ordered' && { order: 'none' }),
    // The limits of calls are an option of the pool, which keeps its default.
    ...(api === 'run' && perKey && { perKey: { concurrency: 1 } }),
  };
}

export const withDescendants = (jobs: readonly Job[]): Job[] =>
  jobs.flatMap((job) => [job, ...withDescendants(job.children ?? [])]);

/** The results of a job that succeeds. */
export const resultsOf = ({ id, parts }: Job): string[] =>
  parts === undefined ? [id] : Array.from({ length: parts }, (_, part) => `${id}#${part}`);

export const maxOf = (size: Size): number => (typeof size === 'number' ? size : size.max);
