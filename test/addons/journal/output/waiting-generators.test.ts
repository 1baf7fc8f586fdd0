// A generator task that waits for its retry puts its results aside in segments, and takes them back when it ends.
import * as fc from 'fast-check';
import type { TaskContext } from 'rearguard/testing';
import { NEVER, timer } from 'rxjs';
import { beforeEach, expect, it } from 'vitest';
import { inVirtualTime } from '../../../support/fake-time.js';
import { type JobOptions, job, sql, type Task } from '../../../support/journaled.js';
import { runs } from '../../../support/property-runs.js';
import { useByteLimits } from '../../../support/stream-tuning.js';
import { waitUntil } from '../../../support/wait-for.js';

// This shrinks a segment to 8 KiB, which about 80 rows fill.
beforeEach(() => useByteLimits({ results: 2 ** 16 }));

const rowsOf = (task: Task, length: number): string[] => Array.from({ length }, (_, at) => `${task}:${at}`.padEnd(100));
const segmentsIn = (path: string): unknown[] => sql(path, 'SELECT segment FROM segments ORDER BY 1').flat();
const REPLAY: JobOptions = { journal: { replay: 'results' } };

/** Each attempt yields as many rows as `lengths` says. All but the last then fail. */
const attempts = (...lengths: number[]) =>
  function* (task: Task, { attempt }: TaskContext<Task>): Generator<string> {
    yield* rowsOf(task, lengths[attempt - 1] as number);
    if (attempt < lengths.length) throw new Error('the next page is unavailable');
  };

const retrying = { id: String, scheduler: ['a'], retry: { count: 5, delay: 1_000 } };

it('writes the results at each wait, and moves them into the row of a small task', async () => {
  const written: unknown[] = [];
  const solve = attempts(2, 2, 5, 6);
  const { run, path } = job({
    ...retrying,
    solve(task, context) {
      written.push(sql(path, 'SELECT json_array_length(results) FROM segments').flat());
      return solve(task, context);
    },
  });
  expect((await inVirtualTime(run)).results).toEqual(rowsOf('a', 6));
  expect(written).toEqual([[], [2], [2], [2, 3]]);
  expect(segmentsIn(path)).toEqual([]);
  expect(sql(path, 'SELECT results FROM outcomes')).toEqual([[JSON.stringify(rowsOf('a', 6))]]);
});

it('stores the results of each task whole and in order, however its attempts divide them', () =>
  fc.assert(
    fc.asyncProperty(
      fc.array(fc.array(fc.oneof(fc.nat(3), fc.nat(200)), { minLength: 1, maxLength: 4 }), { maxLength: 3 }),
      async (plans) => {
        const lengths = plans.map((plan) => plan.sort((a, b) => a - b));
        const { run, path } = job({
          ...retrying,
          scheduler: [...lengths.keys()],
          solve: (task, context) => attempts(...(lengths[task as number] as number[]))(task, context),
        });
        const all = lengths.flatMap((plan, task) => rowsOf(task, plan.at(-1) as number));
        expect((await inVirtualTime(run)).results.sort()).toEqual([...all].sort());
        const named = `SELECT value FROM outcomes, json_each(results, '$."$segments"') ORDER BY 1`;
        expect(segmentsIn(path)).toEqual(sql(path, named).flat());
        expect(await run({ ...REPLAY, ordered: true })).toMatchObject({ ran: [], results: all, error: undefined });
      },
    ),
    runs(300),
  ));

it('stores the results that it has emitted, even if its retry is no generator', async () => {
  const { run } = job({
    ...retrying,
    solve: (task, context) => (context.attempt === 1 ? attempts(2, 2)(task, context) : 'skipped as the first'),
  });
  const all = rowsOf('a', 2);
  expect([(await inVirtualTime(run)).results, (await run(REPLAY)).results]).toEqual([all, all]);
});

it('runs a task from its start if it was killed while it waited, and discards what it had put aside', async () => {
  const { run, path } = job({ ...retrying, solve: attempts(2, 4, 6) });
  let waits = 0;
  const delay = () => (++waits < 2 ? timer(0) : NEVER);
  await run({ retry: { count: 5, delay }, killWhen: () => waitUntil(() => waits === 2) });
  expect([segmentsIn(path), sql(path, 'SELECT * FROM outcomes')]).toEqual([[0, 1], []]);
  expect((await inVirtualTime(run)).results).toEqual(rowsOf('a', 6));
  expect([segmentsIn(path), (await run(REPLAY)).results]).toEqual([[], rowsOf('a', 6)]);
});

it('deletes what a task has put aside if its last attempt fails too', async () => {
  const { run, path } = job({ ...retrying, retry: { count: 1, delay: 1_000 }, solve: attempts(2, 4, 6) });
  expect(await inVirtualTime(run)).toMatchObject({ results: rowsOf('a', 4), letters: [{ task: 'a' }] });
  expect(segmentsIn(path)).toEqual([]);
});

it('keeps the results in memory if they cannot be put aside', async () => {
  const { run, path } = job({ ...retrying, solve: attempts(2, 4, 6) });
  await run({ scheduler: [] });
  sql(
    path,
    "CREATE TRIGGER full AFTER INSERT ON segments WHEN new.segment = 1 BEGIN SELECT RAISE(ABORT, 'no space'); END",
  );
  expect(await inVirtualTime(run)).toMatchObject({ results: rowsOf('a', 6), error: undefined });
  expect((await run(REPLAY)).results).toEqual(rowsOf('a', 6));
});
