import type { Pool, WorkerPool } from 'rearguard';
import type { NatsPoolOptions, OpenNatsPoolOptions, ServeWorkersOptions, WorkerHost } from 'rearguard/nats';
import { natsPool, openNatsPool, serveWorkers } from 'rearguard/nats';
import type { InlineClient, InlineMessage, InlineNats, InlineNatsOptions, LinkFault } from 'rearguard/testing';
import { inlineBatchWorker, inlineNats, inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import type { Observable } from 'rxjs';
import { expect, onTestFinished, vi } from 'vitest';
import { StreamStore } from '../../../src/addons/testing/nats/stream-store.js';
import { latest, workersIn } from '../mission.js';

/** A task that says what its solver does. Its result is its name; several are `name#0`, `name#1` and so on. */
export interface Chore {
  readonly name: string;
  /** Time for each result. */
  readonly ms?: number;
  /** So many attempts throw, or hang. A generator gives one value before. */
  readonly fails?: number;
  /** Each attempt on this host does so. */
  readonly failsOn?: string;
  readonly hangs?: 'until aborted' | 'for ever' | undefined;
  readonly values?: number;
  readonly children?: readonly Chore[];
  readonly key?: number;
  /** Spaces that travel with the task and with each result. */
  readonly padding?: string;
}

export interface Execution {
  readonly chore: Chore;
  readonly host: string;
  readonly workerId: number;
  readonly attempt: number;
  readonly from: number;
  to: number;
}

/** What a consumer has got. A dead letter is `name!`. */
export interface Delivery {
  readonly results: string[];
  readonly times: number[];
  ending: 'completed' | 'killed' | Error | undefined;
}

export type HostOptions = Partial<ServeWorkersOptions<Chore, string>> & { faults?: LinkFault[]; isBatch?: boolean };
export type RunOptions = Partial<NatsPoolOptions<Chore, string>>;
export type Controller = Delivery & InlineClient & { readonly pool$: WorkerPool<string> };

const PATIENCE_MS = 3_600_000;
const STEP_MS = 200;

export const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

export const chores = (count: number, details: Partial<Chore> = {}): Chore[] =>
  Array.from({ length: count }, (_, n) => ({ ...details, name: `${details.name ?? ''}${n}` }));

export async function passUntil(what: string, test: () => unknown): Promise<void> {
  for (let ms = 0; !test(); ms += STEP_MS) {
    if (ms > PATIENCE_MS) throw new Error(`waited in vain until ${what}`);
    await pass(STEP_MS);
  }
}

/** Hosts and controllers on one `inlineNats`, with a record of all that they execute and deliver. */
export class Fleet {
  readonly nats: InlineNats;
  readonly executions: Execution[] = [];
  readonly hosts: WorkerHost[] = [];
  /** Known once something was stored. */
  store: StreamStore | undefined;
  readonly runsBegunAt: number[] = [];
  private readonly running = new Map<Execution, AbortController>();
  readonly killed = new Set<string>();
  readonly pools: (WorkerPool<string> | Pool<Chore, string>)[] = [];

  constructor(network: InlineNatsOptions) {
    this.nats = inlineNats(network);
  }

  /** The streams that the stored run has on the server. */
  get runStreams(): string[] {
    return ['RG_pool_main_STATE', 'RG_pool_main_RESULTS'].filter((name) => this.store?.info(name)[1]);
  }

  /** Starts a host. They are called h0, h1 and so on. */
  host({ faults, isBatch, ...options }: HostOptions = {}): WorkerHost {
    const name = `h${this.hosts.length}`;
    const solve = (chore: Chore, context: Context) =>
      chore.values === undefined ? this.solveOne(chore, context, name) : this.solve(chore, context, name);
    const solveWindow = async (
      window: readonly Chore[],
      { signal, workerId }: Pick<Context, 'signal' | 'workerId'>,
    ) => {
      const each = window.map((chore) =>
        this.solveOne(chore, { signal, workerId, attempt: 1, enqueue: () => undefined }, name),
      );
      await Promise.allSettled(each);
      return Promise.all(each);
    };
    const worker = isBatch
      ? inlineBatchWorker(solveWindow, {}, { faults })
      : inlineWorker<Chore, string>(solve, {}, { faults });
    const host = serveWorkers({ connection: this.nats, name: 'pool', host: name, size: 1, worker, ...options });
    host.quorum$.subscribe((quorum) => {
      for (const id of workersIn(quorum, 'lost')) this.end(name, id);
    });
    this.hosts.push(host);
    return host;
  }

  killHost(name: string): void {
    this.nats.host(name).kill();
    this.killed.add(name);
    this.end(name);
  }

  /** Starts a controller of the stored run. */
  run(tasks: readonly Chore[], options: RunOptions = {}): Controller {
    const scheduler = (from: number) => tasks.slice(from);
    let pool$!: WorkerPool<string>;
    const delivery = consume((deadLetters) => {
      pool$ = natsPool({ connection: this.nats, name: 'pool', scheduler, deadLetters, ...options });
      return pool$;
    });
    this.pools.push(pool$);
    const client = this.nats.controller(-1);
    const kill = (): void => {
      delivery.ending ??= 'killed';
      client.kill();
    };
    return Object.assign(delivery, client, { pool$, kill });
  }

  open(options: Partial<OpenNatsPoolOptions<Chore>> = {}): Pool<Chore, string> & InlineClient {
    const pool = openNatsPool<Chore, string>({ connection: this.nats, name: 'pool', ...options });
    this.pools.push(pool);
    return Object.assign(pool, this.nats.controller(-1));
  }

  executionsOf(name: string): Execution[] {
    return this.executions.filter(({ chore }) => chore.name === name);
  }

  /** Ends what a dead host or worker runs. Without a thread, its solvers would go on. */
  private end(host: string, workerId?: number): void {
    for (const [each, death] of this.running) {
      if (each.host !== host || each.workerId !== (workerId ?? each.workerId)) continue;
      each.to = Math.min(each.to, Date.now());
      death.abort();
    }
  }

  private async solveOne(chore: Chore, context: Context, host: string): Promise<string> {
    let result = '';
    for await (result of this.solve(chore, context, host));
    return result;
  }

  private async *solve(chore: Chore, context: Context, host: string): AsyncGenerator<string> {
    const {
      name,
      ms = 0,
      failsOn,
      fails = host === failsOn ? Number.POSITIVE_INFINITY : 0,
      hangs,
      values,
      children = [],
      padding = '',
    } = chore;
    const { attempt, signal, workerId } = context;
    const execution = { chore, host, workerId, attempt, from: Date.now(), to: Number.POSITIVE_INFINITY };
    if (!this.killed.has(host)) this.executions.push(execution);
    const stop = new AbortController();
    signal.addEventListener('abort', () => stop.abort());
    this.running.set(execution, stop);
    try {
      for (const child of children) context.enqueue(child);
      for (let at = 0; at < (values ?? 1) && !(attempt <= fails && at > 0); at++) {
        if (ms > 0) await sleep(ms, stop.signal);
        stop.signal.throwIfAborted();
        yield `${name}${values === undefined ? '' : `#${at}`}${padding}`;
      }
      if (attempt > fails) return;
      if (hangs) await sleep(undefined, signal);
      if (hangs === 'for ever') await sleep(undefined);
      throw new Error(`${name} fails`);
    } finally {
      this.running.delete(execution);
      execution.to = Math.min(execution.to, Date.now());
    }
  }
}

type Context = Pick<TaskContext<Chore>, 'attempt' | 'workerId' | 'signal' | 'enqueue'>;

/** Ends early if it is aborted. */
export const sleep = (ms: number | undefined, signal?: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = ms === undefined ? undefined : setTimeout(wake, ms);
    signal?.addEventListener('abort', wake);
    if (signal?.aborted) wake();
  });

export function consume(start: (deadLetters: RunOptions['deadLetters']) => Observable<string>): Delivery {
  const delivery: Delivery = { results: [], times: [], ending: undefined };
  const next = (result: string): void => {
    if (delivery.ending) return;
    delivery.results.push(result.trim());
    delivery.times.push(Date.now());
  };
  const end = (ending: Delivery['ending']): void => {
    delivery.ending ??= ending;
  };
  start({ next: ({ task }) => next(`${task.name}!`) }).subscribe({
    next,
    error: end,
    complete: () => end('completed'),
  });
  return delivery;
}

/** Waits until a stream has completed, and returns its results. */
export async function resultsOf(delivery: Delivery): Promise<string[]> {
  await passUntil('the stream has ended', () => delivery.ending);
  expect(delivery.ending).toBe('completed');
  return delivery.results;
}

/** Runs a test in virtual time. Afterwards everybody must be able to leave, and no timer may be left. */
export async function withFleet(test: (fleet: Fleet) => Promise<void>, network: InlineNatsOptions = {}): Promise<void> {
  vi.useFakeTimers({
    now: 0,
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
  });
  try {
    const fleet = new Fleet(network);
    const { append } = StreamStore.prototype;
    // Not a spy, which would keep every message.
    StreamStore.prototype.append = function (name, subject, bytes, after) {
      fleet.store = this;
      const answer = append.call(this, name, subject, bytes, after);
      if (after === 0 && !answer[0]) fleet.runsBegunAt.push(Date.now());
      return answer;
    };
    await test(fleet).finally(() => Object.assign(StreamStore.prototype, { append }));
    await settle(
      'the controllers have ended',
      fleet.pools.map((pool) => pool.terminate()),
    );
    await passUntil('the hosts are free', () => fleet.hosts.every(({ status$ }) => latest(status$).controllers === 0));
    await settle(
      'the hosts have left',
      fleet.hosts.map((host) => host.close()),
    );
    await pass(STEP_MS);
    expect(vi.getTimerCount(), 'timers left').toBe(0);
  } finally {
    vi.useRealTimers();
  }
}

export async function settle<V>(what: string, promises: Promise<V>[]): Promise<PromiseSettledResult<V>[]> {
  let isSettled = false;
  const outcomes = Promise.allSettled(promises).finally(() => {
    isSettled = true;
  });
  await passUntil(what, () => isSettled);
  return outcomes;
}

/** A rule that loses all messages of the first host or controller for a while. Its connection looks open meanwhile. */
export function blackout({ role, from, ms }: { role: string; from: number; ms: number }) {
  let victim: string | undefined;
  return (message: InlineMessage): boolean => {
    if (message.role === role) victim ??= message.name;
    return message.name === victim && Date.now() >= from && Date.now() < from + ms;
  };
}

/** Collects the warnings of the process until the test ends. */
export const warnings = () => {
  const spy = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
};
