// A pool is followed by a second pool that a signal drains. Without a journal, it may have another subscriber.
import { join } from 'node:path';
import { createPool, drainOnSignals, saveWith, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { expect, it } from 'vitest';
import { fakeTimeForEach, passUntil, wait } from '../../../support/fake-time.js';
import { folder } from '../../../support/journaled.js';
import { all } from '../../../support/pools.js';
import { emitSignal } from '../../../support/signals.js';
import { warnings } from '../../../support/warnings.js';

const ROWS = [...Array(20).keys()];
const newJournal = () => fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });

fakeTimeForEach();

interface Stop {
  readonly at: number;
  readonly by?: 'close';
  readonly waiting?: 'cancel' | 'finish';
  /** How long the task goes on after the stop, in milliseconds. */
  readonly lasts?: number;
}

async function run(journal: ReturnType<typeof newJournal> | undefined, stop?: Stop) {
  const second = createPool(
    inlineWorker((row: number) => row),
    { size: 1 },
  );
  const removeHandlers = drainOnSignals(second, { waiting: stop?.waiting });
  const worker = inlineWorker(async (row: number) => {
    await wait(10);
    if (row !== stop?.at) return wait(10).then(() => row);
    void (stop.by ? second.close() : emitSignal('SIGTERM'));
    return wait(stop.lasts ?? 10).then(() => row);
  });
  const rows$ = workerPool({ scheduler: ROWS, worker, size: 1, queueCapacity: 2, journal });
  const saved$ = rows$.pipe(
    solveWith(second, { onInterrupted: String }),
    saveWith(async (row) => row),
  );
  const [saved, counted] = await passUntil(Promise.all([all(saved$), journal ? [] : all(rows$)]));
  await passUntil(second.close().finally(removeHandlers));
  // The next run stands for a new process, which has had no signal.
  process.exitCode = undefined;
  return { saved, counted };
}

it.each<Stop>([
  { at: 0, waiting: 'cancel' },
  { at: 5, waiting: 'cancel' },
  { at: 5, waiting: 'finish' },
])('a signal stops the pool before if that has a journal, and loses no row: %j', async (stop) => {
  const warned = warnings();
  const journal = newJournal();
  const stopped = await run(journal, stop);
  const resumed = await run(journal);
  expect([...stopped.saved, ...resumed.saved].sort((a, b) => a - b)).toEqual(ROWS);
  // The first pool has no `onInterrupted`, so it warns if tasks were cancelled.
  expect(warned).toMatchObject(
    stop.waiting === 'finish' ? [] : [[expect.any(String), { code: 'REARGUARD_INTERRUPTED' }]],
  );
});

it.each([7_000, 12_000])(
  'a task that ends %d ms after the signal, too late for the second pool, comes again',
  async (lasts) => {
    warnings();
    const journal = newJournal();
    const stopped = await run(journal, { at: 5, waiting: 'cancel', lasts });
    const resumed = await run(journal);
    expect([stopped.saved, resumed.saved]).toEqual([ROWS.slice(0, 5), ROWS.slice(5)]);
  },
);

it('a shared pool runs on for its other subscriber without a journal', async () => {
  warnings();
  expect((await run(undefined, { at: 5 })).counted).toEqual(ROWS);
  expect((await run(undefined, { at: 5, by: 'close' })).counted).toEqual(ROWS);
});
