import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Worker } from 'node:worker_threads';
import { workerPool } from 'rearguard';
import { tap } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, anyWorker, closed, echoes, open, until, workersIn } from '../support/pools.js';
import { outcomesOn } from '../support/solve-on.js';

expectNothingLeftBehind();

/** Collects what is published on a diagnostics channel during the test. */
function published<M>(channel: string): M[] {
  const messages: M[] = [];
  const collect = (message: unknown): void => void messages.push(message as M);
  subscribe(channel, collect);
  onTestFinished(() => void unsubscribe(channel, collect));
  return messages;
}

const EXIT = { do: 'exit', code: 3 };
const ONCE = { maxCrashes: 1 };
const ENDS = [
  ['crashes', {}, EXIT],
  ['is recycled', { recycle: { maxTasks: 1 } }, { do: 'echo' }],
] as const;

it('completes only after every thread has exited and observers were notified', async () => {
  const threads = published<{ worker: Worker }>('worker_threads');
  const stopped = published('rearguard:worker:stopped');
  // These threads continue for a while after the frame `stopped`.
  const workerData = { holdsThread: true };
  const pool$ = workerPool({ scheduler: echoes(4), worker: anyWorker, size: 2, workerData });
  let atTheEnd: unknown;
  const complete = (): void => {
    atTheEnd = { threadIds: threads.map(({ worker }) => worker.threadId), stopped: stopped.length };
  };
  await all(pool$.pipe(tap({ complete })));
  expect(atTheEnd).toEqual({ threadIds: [-1, -1], stopped: 2 });
});

it.each(ENDS)('never reports allStopped between a worker that %s and its replacement', async (_, options, task) => {
  const pool = open({ size: 1, ...options });
  const logged = new Set<boolean>();
  pool.quorum$.subscribe(({ allStopped }) => logged.add(allStopped));
  await all(outcomesOn(pool, [task], ONCE));
  await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').includes(2));
  expect([...logged]).toEqual([false]);
  await closed(pool);
});

it.each(ENDS)(
  'starts no replacement for a worker that %s with the last task of a closing pool',
  async (_, options, task) => {
    const threads = published('worker_threads');
    const pool = open({ size: 1, ...options });
    await Promise.all([all(outcomesOn(pool, [task], ONCE)), closed(pool)]);
    expect(threads).toHaveLength(1);
  },
);

it('cancels a replacement that is due when the pool is closed', async () => {
  const threads = published('worker_threads');
  const pool = open({ size: 1 });
  const isDue = until(pool.quorum$, (quorum) => workersIn(quorum, 'starting').includes(2));
  await Promise.all([all(outcomesOn(pool, [EXIT], ONCE)), isDue.then(() => closed(pool))]);
  expect(threads).toHaveLength(1);
});
