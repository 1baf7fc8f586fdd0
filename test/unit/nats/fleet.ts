import type { Pool } from 'rearguard';
import { type OpenNatsPoolOptions, openNatsPool, serveWorkers, type WorkerHost } from 'rearguard/nats';
import { type InlineNatsOptions, inlineNats, inlineWorker } from 'rearguard/testing';
import type { Solve } from 'rearguard/worker';
import { expect, onTestFinished, vi } from 'vitest';

export interface Job {
  readonly name: string;
  /** Default 100. */
  readonly ms?: number;
  readonly fails?: boolean;
  readonly bytes?: number;
}

export interface Attempt {
  readonly name: string;
  readonly host: string;
  readonly from: number;
  to: number;
}

export const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

/** Lets virtual time pass until all work has ended, and returns its values or errors. */
export async function settled(...work: Promise<unknown>[]): Promise<unknown[]> {
  let ends: unknown[] | undefined;
  void Promise.all(work.map((each) => each.catch((error) => error))).then((all) => {
    ends = all;
  });
  for (let waited = 0; !ends; waited += 50) {
    if (waited > 300_000) throw new Error('the work does not end');
    await pass(50);
  }
  return ends;
}

/** The most attempts that ran at a time, or that began within `perMs`. */
export const peak = (attempts: readonly Attempt[], perMs?: number): number =>
  Math.max(
    ...attempts.map(
      ({ from: at }) => attempts.filter(({ from, to }) => from <= at && at < (perMs ? from + perMs : to)).length,
    ),
  );

/** Hosts and controllers in virtual time. After the test, all of them must end and leave no timer. */
export function fleet(conditions?: InlineNatsOptions) {
  vi.useFakeTimers({ now: 0 });
  const nats = inlineNats(conditions);
  const where = { connection: nats, name: 'fleet' };
  const attempts: Attempt[] = [];
  const pools: Pool<Job, unknown>[] = [];
  const hosts: WorkerHost[] = [];
  onTestFinished(async () => {
    try {
      await settled(...pools.map((pool) => pool.terminate()));
      await settled(...hosts.map((host) => host.terminate()));
      expect(vi.getTimerCount()).toBe(0);
    } finally {
      vi.useRealTimers();
    }
  });
  const solverOn =
    (host: string): Solve<Job, unknown> =>
    async ({ name, ms = 100, fails, bytes }, { signal, report }) => {
      const attempt = { name, host, from: Date.now(), to: Number.POSITIVE_INFINITY };
      attempts.push(attempt);
      report(`on ${host}`);
      await new Promise((resolve) => {
        const timer = setTimeout(resolve, ms);
        signal.addEventListener('abort', () => resolve(clearTimeout(timer)));
      });
      attempt.to = Date.now();
      if (fails) throw new RangeError(name);
      return bytes ? name.repeat(bytes) : name;
    };
  return {
    nats,
    where,
    attempts,
    begun: () => attempts.map(({ name }) => name).join(' '),
    host(host: string, size: number, labels: string[] = [], worker: unknown = inlineWorker(solverOn(host))) {
      hosts.push(serveWorkers({ ...where, host, size, labels, worker: worker as never }));
      return hosts.at(-1) as WorkerHost;
    },
    open(options: Partial<OpenNatsPoolOptions<Job>> = {}) {
      const pool = openNatsPool<Job, unknown>({ ...where, ackWait: 2000, stopTimeout: 500, ...options });
      pools.push(pool);
      return pool;
    },
  };
}

export const jobs = (name: string, length: number): Job[] => Array.from({ length }, (_, at) => ({ name: name + at }));
