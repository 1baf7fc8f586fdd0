import { join } from 'node:path';
import { type Settled, saveWith, solveWith, TooManyFailuresError, withPayload, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { folder, numbered } from '../../../support/journaled.js';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { waitUntil } from '../../../support/wait-for.js';

expectNothingLeftBehind();

const FULL = new Error('the disk is full');
const ALL = ['0: 0', '1: bad', '2: 20'];

function job() {
  const path = join(folder(), 'job.journal');
  const ran: number[] = [];
  const worker = inlineWorker((n: number) => {
    ran.push(n);
    if (n % 2) throw new Error('bad');
    return 10 * n;
  });
  const options = (journal: Partial<FileJournalOptions>) =>
    ({
      size: 1,
      ordered: true,
      outcomes: true,
      journal: fileJournal(path, { replay: 'none', id: String, ...journal }),
    }) as const;
  const run = (journal: Partial<FileJournalOptions> = {}, scheduler = [0, 1, 2]) =>
    workerPool({ scheduler, worker, ...options(journal) });
  const isStored = async () => (await readJournal(path).summary()).done === 2;
  return { path, ran, worker, options, run, stored: () => waitUntil(isStored) };
}

/** Returns what was saved. With `failsAfter`, the save of the first failure throws once that has resolved. */
async function save(job$: Observable<Settled<unknown, unknown>>, failsAfter?: () => Promise<unknown>) {
  const saved: string[] = [];
  const write = async ({ task, result, error }: Settled<unknown, unknown>) => {
    if (error && failsAfter) throw await failsAfter().then(() => FULL);
    saved.push(`${task}: ${error ? (error.cause as Error).message : result}`);
  };
  const ended = job$.pipe(saveWith(write)).forEach(() => {});
  await (failsAfter ? expect(ended).rejects.toBe(FULL) : ended);
  return saved;
}

describe('a journal with outcomes: true', () => {
  it('emits a failure until it is saved, and runs its task once', async () => {
    const { run, ran, stored } = job();
    expect(await save(run(), stored)).toEqual(['0: 0']);
    expect(await save(run())).toEqual(['1: bad', '2: 20']);
    expect(await save(run())).toEqual([]);
    expect(ran).toEqual([0, 1, 2]);
  });

  it("replays failures with replay: 'results'", async () => {
    const { run, ran } = job();
    const journal = { replay: 'results' } as const;
    expect([await save(run(journal)), await save(run(journal))]).toEqual([ALL, ALL]);
    expect(ran).toEqual([0, 1, 2]);
  });

  it('emits each failure of an incremental job once per run, until its task leaves the input', async () => {
    const { run, ran } = job();
    const journal = { replay: 'results', incremental: true } as const;
    expect([await save(run(journal)), await save(run(journal))]).toEqual([ALL, ALL]);
    expect(ran).toEqual([0, 1, 2, 1]);
    expect(await save(run(journal, [0, 2, 3]))).toEqual(['0: 0', '2: 20', '3: bad']);
  });

  it('runs a failed task again with retryFailed', async () => {
    const { run, ran } = job();
    await save(run());
    expect([await save(run({ retryFailed: true })), ran]).toEqual([['1: bad'], [0, 1, 2, 1]]);
  });

  it('runs a generator again whose failure is unsaved', async () => {
    const { options } = job();
    const worker = inlineWorker(function* (_: number) {
      yield 'part';
      throw new Error('bad');
    });
    const run = () => workerPool({ scheduler: [1], worker, ...options({}) });
    expect(await save(run(), async () => {})).toEqual(['1: part']);
    expect([await save(run()), await save(run())]).toEqual([['1: part', '1: bad'], []]);
  });

  it('stops during an outage, and forgets its failures', async () => {
    const { path, options } = job();
    const worker = inlineWorker((_: number) => Promise.reject(new Error('bad')));
    await expect(
      save(workerPool({ scheduler: numbered(20), worker, maxFailuresInARow: 5, ...options({}) })),
    ).rejects.toThrow(TooManyFailuresError);
    expect(await readJournal(path).summary()).toMatchObject({ failed: 0 });
  });

  it('acknowledges the task of an earlier pool once its failure in a later pool is saved', async () => {
    const { path, worker, stored } = job();
    const run = () =>
      workerPool({
        scheduler: numbered(2),
        worker: inlineWorker((n: number) => n),
        ordered: true,
        journal: fileJournal(path, { replay: 'none' }),
      }).pipe(solveWith(worker, { outcomes: true, ordered: true }));
    expect(await save(run(), stored)).toEqual(['0: 0']);
    expect([await save(run()), await save(run())]).toEqual([['1: bad'], []]);
  });

  it.each([true, false])('answers redelivered messages without running them (onOutcome: %s)', async (hasOnOutcome) => {
    const { worker, options, ran, stored } = job();
    const answers: string[] = [];
    const run = () =>
      workerPool({
        scheduler: [0, 1, 2].map((n) => ({ n, toString: () => `${n}` })),
        worker: withPayload(worker, ({ n }: { n: number }) => n),
        ...options({ duplicateIds: 'redelivered' }),
        onOutcome: hasOnOutcome ? ({ status }) => answers.push(status) : undefined,
      });
    expect(await save(run(), stored)).toEqual(['0: 0']);
    // Without `onOutcome`, the consumer acknowledges the messages, so it needs each of them.
    expect(await save(run())).toEqual(hasOnOutcome ? ALL.slice(1) : ALL);
    expect(await save(run())).toEqual(hasOnOutcome ? [] : ALL);
    expect(answers.slice(-3)).toEqual(hasOnOutcome ? ['done', 'failed', 'done'] : []);
    expect(ran).toEqual([0, 1, 2]);
  });
});
