import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { type Settled, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { bufferCount } from 'rxjs';
import { expect, it } from 'vitest';
import { copyJournal, folder } from '../support/journaled.js';
import { runs, runsMs } from '../support/property-runs.js';

const STOPPED = new Error('stopped');

/** A `kill` leaves the journal as it is in the middle of a save. After a `failed save`, the run closes it. */
const stops = fc.record({ how: fc.constantFrom('kill', 'failed save'), atSave: fc.nat(6) });
type Stop = typeof stops extends fc.Arbitrary<infer S> ? S : never;

const jobs = fc.record({
  tasks: fc.array(fc.record({ fails: fc.boolean(), turns: fc.nat(3) }), { minLength: 1, maxLength: 25, size: 'max' }),
  stops: fc.array(stops, { minLength: 1, maxLength: 3 }),
  replay: fc.constantFrom('none', 'results'),
  batchSize: fc.integer({ min: 1, max: 3 }),
  options: fc.record({
    size: fc.integer({ min: 1, max: 3 }),
    queueCapacity: fc.constantFrom(1, 4, undefined),
    ordered: fc.boolean(),
    deadLetters: fc.constantFrom(undefined, () => turn()),
  }),
});

it(
  'a job with outcomes: true saves the result or the error of every task, after kills and failed saves',
  async () => {
    const property = fc.asyncProperty(jobs, async ({ tasks, stops, replay, batchSize, options }) => {
      const home = folder();
      const scheduler = tasks.map((task, id) => ({ ...task, id }));
      type Task = (typeof scheduler)[number];
      const worker = inlineWorker(async ({ id, fails, turns }: Task) => {
        for (let left = turns; left > 0; left--) await turn();
        if (fails) throw new Error(`error ${id}`);
        return `result ${id}`;
      });
      let kills = 0;
      const pathNow = (): string => join(home, `${kills}.journal`);

      async function run(stop?: Stop): Promise<string[]> {
        const saved: string[] = [];
        let saves = 0;
        async function save(outcomes: Settled<Task, string>[]): Promise<void> {
          await turn();
          if (saves++ === stop?.atSave) {
            if (stop.how === 'kill') copyJournal(pathNow(), join(home, `${++kills}.journal`));
            throw STOPPED;
          }
          for (const { task, result, error } of outcomes) {
            saved.push(`${task.id}: ${error ? (error.cause as Error).message : result}`);
          }
        }
        const journal = fileJournal(pathNow(), { replay, id: ({ id }: Task) => id });
        await workerPool({ scheduler, worker, journal, outcomes: true, ...options })
          .pipe(bufferCount(batchSize), saveWith(save))
          .forEach(() => {})
          .catch((error) => expect(error).toBe(STOPPED));
        return saved;
      }

      const expected = scheduler.map(({ id, fails }) => `${id}: ${fails ? 'error' : 'result'} ${id}`);
      const saved: string[] = [];
      for (const stop of [...stops, undefined]) saved.push(...(await run(stop)));
      expect(new Set(saved)).toEqual(new Set(expected));
      const again = await run();
      if (replay === 'none') expect(again).toEqual([]);
      else if (options.ordered) expect(again).toEqual(expected);
      else expect(again.toSorted()).toEqual(expected.toSorted());
    });
    await fc.assert(property, runs(400));
  },
  runsMs(240_000),
);
