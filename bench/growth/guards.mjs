// Loads whose cost for each item is constant, or levels off as that of `merged` does, and must stay so.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { bufferCount, from, merge, noop } from 'rxjs';
import { importBuilt } from '../support/build.mjs';
import {
  endless,
  endlessRows,
  listOf,
  mapAsync,
  pullFrom,
  save,
  saveWith,
  solverOf,
  solveWith,
  step,
} from './parts.mjs';
import { timeJobs, timeValues } from './timing.mjs';

/** That many calls are made at once. */
const pendingCalls = (optionsOf) => async (size) => {
  const echo = await solverOf('echo');
  return timeJobs(() => Promise.all(listOf(size, (id) => echo.run(id, optionsOf(id)))), { size, items: 30_000 });
};

export const GUARDS = {
  calls: pendingCalls(() => undefined),

  keys: pendingCalls((id) => ({ key: Math.floor(id / 4), priority: id % 97 })),

  /** That many queued calls are cancelled one by one, the newest first. */
  async cancel(size) {
    const echo = await solverOf('echo');
    echo.pause();
    function queueAndCancel() {
      const controllers = listOf(size, () => new AbortController());
      const calls = controllers.map(({ signal }) => echo.run(0, { signal }).catch(noop));
      // Without a reason, most of the time would go into creating an `AbortError`.
      for (const controller of controllers.reverse()) controller.abort(null);
      return Promise.all(calls);
    }
    return timeJobs(queueAndCancel, { size, items: 10_000 });
  },

  /** That many streams of four tasks run at once. An item is a stream. */
  async streams(size) {
    const echo = await solverOf('echo');
    const runStream = () => pullFrom([1, 2, 3, 4]).pipe(solveWith(echo)).forEach(noop);
    return timeJobs(() => Promise.all(listOf(size, runStream)), { size, items: 1_600 });
  },

  ordered(concurrency) {
    return timeValues(pullFrom(endless()).pipe(save({ concurrency, ordered: true }), step()), { items: 40_000 });
  },

  merged(open) {
    const rows$ = merge(...listOf(open, () => pullFrom(endlessRows())));
    return timeValues(rows$.pipe(save()), { items: 8_000 });
  },

  /** Each call returns an Observable of one value, as an HTTP client does. */
  requests(concurrency) {
    const responses$ = pullFrom(endless()).pipe(mapAsync((id) => from(nextTurn(id)), { concurrency }));
    return timeValues(responses$.pipe(step()), { items: 10_000 });
  },

  /** Each worker runs that many tasks, which sleep for 1 ms. */
  async slots(concurrencyPerWorker) {
    const solver = await solverOf('sleep', { concurrencyPerWorker });
    return timeValues(pullFrom(endless(() => 1)).pipe(solveWith(solver)), { items: 16_000 });
  },

  /** A journal waits for groups of that many results. */
  async journal(groupSize) {
    const { fileJournal } = await importBuilt('journal');
    const directory = mkdtempSync(join(tmpdir(), 'bench-growth-'));
    try {
      const journal = fileJournal(join(directory, 'job.journal'), { id: String, replay: 'none' });
      const items = Math.max(groupSize, 20_000);
      const results$ = pullFrom(listOf(items)).pipe(solveWith(await solverOf('echo'), { journal }));
      const saved$ = results$.pipe(
        bufferCount(groupSize),
        saveWith((group) => nextTurn(group)),
      );
      return await timeJobs(() => saved$.forEach(noop), { size: items, items });
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
};
