import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import {
  type CreatePoolOptions,
  createPool,
  type Outcome,
  type Pool,
  pullFrom,
  type SolveOptions,
  solveWith,
  withPayload,
} from 'rearguard';
import { type FileJournalOptions, fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { from, lastValueFrom, NEVER, Subject, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../../../support/fake-time.js';
import { failWrites, folder, saving } from '../../../support/journaled.js';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { collect } from '../../../support/pipes.js';
import { latest } from '../../../support/pools.js';
import { waitUntil } from '../../../support/wait-for.js';
import { warnings } from '../../../support/warnings.js';

expectNothingLeftBehind();

const BAD = 7;
const upTo = (count: number) => [...Array(count).keys()];

/** A broker delivery. Its method is not serializable, and `answers` records the calls to it. */
const messageOf = (n: number) => {
  const answers: string[] = [];
  return { n, answers, answer: (text: string) => void answers.push(text) };
};
type Message = ReturnType<typeof messageOf>;
type Options = SolveOptions<Message, string>;
const forMessages = (pool: Pool<number, string>) => withPayload(pool, ({ n }: Message) => n);

function consumer(
  { id = ({ n }) => String(n), ...given }: Options & Pick<Partial<FileJournalOptions<Message>>, 'id'> = {},
  poolOptions: CreatePoolOptions = {},
) {
  const path = join(folder(), 'job.journal');
  const [solved, saved, letters] = [[], [], []] as [number[], number[], number[]];
  const solve = (n: number) => {
    solved.push(n);
    if (n === BAD) throw new Error('bad');
    return `${n}!`;
  };
  // These tests need messages in the queue, so prefetch must not follow the rate of completion.
  const pool = createPool(inlineWorker(solve), { size: 1, queueCapacity: 1024, ...poolOptions });
  const acknowledge = (outcome: Outcome<Message, string>) =>
    outcome.task.answer(outcome.status === 'done' ? outcome.value : outcome.status);
  const options = (journal?: Partial<FileJournalOptions>): Options => ({
    journal: fileJournal(path, { ...journal, id, duplicateIds: 'redelivered' }),
    async processResult(result, { n }) {
      saved.push(await turn(n));
      return `saved ${result}`;
    },
    deadLetters: { next: ({ task }) => letters.push(task.n) },
    onOutcome: acknowledge,
    ...given,
  });
  const run = (messages: Message[], ...journal: Parameters<typeof options>) =>
    lastValueFrom(pullFrom(messages).pipe(solveWith(forMessages(pool), options(...journal)), saving(), toArray()));
  return { path, pool, options, run, solved, saved, letters };
}

const answersOf = (messages: Message[]) => messages.map(({ answers }) => answers.join());
const rightAnswers = (messages: Message[]) => messages.map(({ n }) => (n === BAD ? 'failed' : `${n}!`));

describe.each([false, true])('a journal with a message broker (ordered: %s)', (ordered) => {
  it('acknowledges redelivered messages without solving, saving or emitting them', async () => {
    const { pool, path, run, solved, saved, letters } = consumer({ ordered }, { queueCapacity: 3 });
    const [first, second, third] = [10, 30, 30].map((count) => upTo(count).map(messageOf)) as [[], [], []];
    expect(await run(first)).toHaveLength(9);
    expect(await run(second)).toEqual(upTo(20).map((n) => `saved ${n + 10}!`));
    expect(await run(third)).toEqual([]);
    const all = [...first, ...second, ...third];
    expect(answersOf(all)).toEqual(rightAnswers(all));
    expect([solved, saved, letters]).toEqual([upTo(30), upTo(30).filter((n) => n !== BAD), [BAD]]);
    for await (const { task, id } of readJournal(path)) expect(task).toBe(Number(id));
    await pool.close();
  });

  it('saves a stored result when its message is redelivered, and ignores the old message', async () => {
    const { pool, path, options, run, solved, saved } = consumer({ ordered });
    const first = upTo(5).map(messageOf);
    const leave = new AbortController();
    const processResult = async () => {
      await waitUntil(async () => (await readJournal(path).summary()).done === 5);
      leave.abort(new Error('enough'));
      throw new Error('not saved');
    };
    const ended = lastValueFrom(
      pullFrom(first).pipe(solveWith(forMessages(pool), { ...options(), processResult, signal: leave.signal })),
    );
    await expect(ended).rejects.toThrow('enough');
    const second = [3, 5, 1].map(messageOf);
    expect((await run(second)).sort()).toEqual(['saved 1!', 'saved 3!', 'saved 5!']);
    expect(answersOf(first)).toEqual(first.map(() => 'cancelled'));
    expect([answersOf(second), solved]).toEqual([rightAnswers(second), upTo(6)]);
    expect(saved).toEqual(ordered ? [3, 5, 1] : [3, 1, 5]);
    await pool.close();
  });

  it('answers a message that is delivered twice in one run, during or after its execution', async () => {
    const { pool, path, options, solved } = consumer({ ordered });
    const messages$ = new Subject<Message>();
    const messages = [1, 1, BAD, BAD, 1, BAD].map(messageOf);
    const run = collect(messages$.pipe(solveWith(forMessages(pool), options()), saving()));
    for (const message of messages.slice(0, 4)) messages$.next(message);
    await waitUntil(() => answersOf(messages.slice(0, 4)).every(Boolean));
    for (const message of messages.slice(4)) messages$.next(message);
    messages$.complete();
    await waitUntil(() => run.ending);
    expect([run.ending, answersOf(messages), solved]).toEqual(['complete', rightAnswers(messages), [1, BAD]]);
    expect(await readJournal(path).summary()).toMatchObject({ done: 1, failed: 1 });
    await pool.close();
  });

  it('holds a bounded number of redeliveries, and returns them when it is cancelled', async () => {
    const { pool, options } = consumer({ ordered });
    const messages: Message[] = [];
    function* redeliver() {
      while (messages.length < 5_000) yield messages[messages.push(messageOf(BAD)) - 1] as Message;
    }
    // The pool prefetches only after it has sent a payload. So the first message runs, and then waits for its retry.
    const subscription = pullFrom(redeliver())
      .pipe(solveWith(forMessages(pool), { ...options(), retry: { delay: () => NEVER } }))
      .subscribe();
    await waitUntil(() => messages.length > 1_000);
    subscription.unsubscribe();
    await pool.close();
    expect(messages.length).toBeLessThanOrEqual(1_025);
    expect(answersOf(messages)).toEqual(messages.map(() => 'cancelled'));
  });

  it('does not wait for stopTimeout if a close cancels tasks that have redeliveries', async () => {
    const { pool, options } = consumer({ ordered, onInterrupted() {} }, { queueCapacity: 4, stopTimeout: 3_600_000 });
    const messages = upTo(100).map((n) => messageOf(n >> 1));
    pool.pause();
    const run = collect(from(messages).pipe(solveWith(forMessages(pool), options()), saving()));
    await waitUntil(() => latest(pool.status$).queued > 0);
    await pool.close({ waiting: 'cancel' });
    expect([run.ending, answersOf(messages)]).toEqual(['complete', messages.map(() => 'cancelled')]);
  });

  it.each([1_000, 'always'] as const)(
    'returns messages whose outcomes could not be written to disk (syncInterval: %s)',
    async (syncInterval) => {
      const { pool, path, run } = consumer({ ordered });
      await run([]);
      failWrites(path, 0);
      const messages = upTo(10).map(messageOf);
      await expect(run(messages, { syncInterval })).rejects.toThrow('no space');
      expect(answersOf(messages)).toEqual(messages.map(() => 'cancelled'));
      await pool.close();
    },
  );
});

it.each([1_000, 'always'] as const)(
  'a redelivery keeps its position in an ordered stream (syncInterval: %s)',
  async (syncInterval) => {
    const acknowledged: number[] = [];
    const { pool, run, solved } = consumer({ ordered: true, onOutcome: ({ task }) => acknowledged.push(task.n) });
    const numbers = [1, 2, 1, 3, 2, 3, BAD, 4, BAD, 5];
    await run(numbers.map(messageOf), { syncInterval });
    expect([acknowledged, solved]).toEqual([numbers, [...new Set(numbers)]]);
    await pool.close();
  },
);

it('ends the stream if onOutcome closes the pool after a write to the disk', async () => {
  const statuses: string[] = [];
  const { pool, options } = consumer({
    processResult: (result) => result,
    onOutcome({ status }) {
      statuses.push(status);
      void pool.close({ waiting: 'cancel' });
    },
  });
  const settings = { ...options({ syncInterval: 'always' }), onInterrupted: () => undefined };
  const run = collect(pullFrom([0, 1].map(messageOf)).pipe(solveWith(forMessages(pool), settings), saving()));
  await waitUntil(() => run.ending);
  expect(statuses).toEqual(['done', 'cancelled']);
  await pool.close();
});

it('replay emits redelivered messages, and retryFailed solves a failed message again', async () => {
  const { pool, run, solved } = consumer();
  await run([1, BAD].map(messageOf));
  expect(await run([1, BAD].map(messageOf), { replay: 'results', retryFailed: true })).toEqual(['saved 1!']);
  expect(solved).toEqual([1, BAD, BAD]);
  await pool.close();
});

it('a failed message that retryFailed has solved is not solved again if it is redelivered in that run', async () => {
  // The message 0 is the mended form of the bad one, and has its id.
  const { pool, run, solved } = consumer({ id: ({ n }) => n % BAD });
  const messages = [BAD, 0, 0].map(messageOf);
  await run(messages, { retryFailed: true });
  expect([answersOf(messages), solved]).toEqual([rightAnswers(messages), [BAD, 0]]);
  await pool.close();
});

it('with withPayload alone, processResult receives each message and can acknowledge it', async () => {
  const processResult = (result: string, message: Message) => message.answer(result) ?? result;
  const { pool, run, solved } = consumer({ processResult, onOutcome: undefined } as never);
  const runs = [upTo(3), upTo(3)].map((numbers) => numbers.map(messageOf));
  for (const messages of runs) await run(messages);
  expect([answersOf(runs.flat()), solved]).toEqual([rightAnswers(runs.flat()), upTo(3)]);
  await pool.close();
});

it('warns once if a broker falls silent after its message was skipped for lack of duplicateIds', () =>
  inVirtualTime(async () => {
    const seen = warnings();
    const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
    await using pool = createPool(inlineWorker(Number), { size: 1 });
    await lastValueFrom(from([1, 2]).pipe(solveWith(pool, { journal }), saving()));
    const messages$ = new Subject<number>();
    const results = lastValueFrom(messages$.pipe(solveWith(pool, { journal }), saving(), toArray()));
    for (const message of [1, 2]) {
      messages$.next(message);
      await wait(11_000);
    }
    messages$.complete();
    expect(await results).toEqual([]);
    expect(seen).toMatchObject([
      [expect.stringContaining('option duplicateIds'), { code: 'REARGUARD_SCHEDULER_SILENT_AFTER_RESUME' }],
    ]);
  }));

it('does not take a slow generator whose task was skipped for a silent broker', () =>
  inVirtualTime(async () => {
    const seen = warnings();
    const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
    await using pool = createPool(inlineWorker(Number), { size: 1 });
    await lastValueFrom(from([1]).pipe(solveWith(pool, { journal }), saving()));
    async function* rows() {
      yield 1;
      await wait(11_000);
      yield 2;
    }
    expect(await lastValueFrom(pullFrom(rows).pipe(solveWith(pool, { journal }), saving(), toArray()))).toEqual([2]);
    expect(seen).toEqual([]);
  }));

it.each([
  ['are reported if onOutcome awaits an answer', { onOutcome: String }, [1]],
  ['are otherwise left to the next run', {}, []],
])('pulled tasks that a failed journal still holds %s', async (_, options, expected) => {
  const dropped: number[] = [];
  const journal = fileJournal(join(folder(), 'job.journal'), {
    id: (n: number) => [n] as never,
    duplicateIds: 'error',
    replay: 'none',
  });
  const tasks$ = pullFrom([1], { onDropped: (n) => dropped.push(n) });
  const job = lastValueFrom(tasks$.pipe(solveWith(inlineWorker(Number), { ...options, journal }), saving()));
  await expect(job).rejects.toThrow('the id option must return a string');
  expect(dropped).toEqual(expected);
});

it('finds each of many outcomes', async () => {
  const { pool, run, solved } = consumer({ processResult: undefined } as never);
  await run(upTo(800).map(messageOf));
  const again = upTo(800).reverse().map(messageOf);
  await run(again);
  expect([answersOf(again), solved.length]).toEqual([rightAnswers(again), 800]);
  await pool.close();
});

it('fails a message whose id throws, and continues', async () => {
  const { pool, run, letters } = consumer({ id: ({ n }) => (n === 2 ? JSON.parse('no id') : String(n)) });
  const messages = upTo(4).map(messageOf);
  await run(messages);
  expect([answersOf(messages), letters]).toEqual([['0!', '1!', 'failed', '3!'], [2]]);
  await pool.close();
});

it('returns the messages that follow one whose id ends the stream', async () => {
  const { pool, run } = consumer({ id: ({ n }) => [n] as never });
  const messages = upTo(2).map(messageOf);
  await expect(run(messages)).rejects.toThrow('the id option must return a string');
  expect(answersOf(messages)).toEqual(['cancelled', 'cancelled']);
  await pool.close();
});

it('messages that are redelivered while the original runs share its record', async () => {
  const { pool, path, options, solved } = consumer();
  const messages = [1, 1, 2, BAD, BAD, 1, 2, BAD].map(messageOf);
  await lastValueFrom(pullFrom(messages).pipe(solveWith(forMessages(pool), options()), saving(), toArray()));
  expect([answersOf(messages), solved.toSorted()]).toEqual([rightAnswers(messages), [1, 2, BAD]]);
  expect(await readJournal(path).summary()).toMatchObject({ done: 2, failed: 1 });
  const again = [1, 2, BAD].map(messageOf);
  expect(
    await lastValueFrom(pullFrom(again).pipe(solveWith(forMessages(pool), options()), saving(), toArray())),
  ).toEqual([]);
  expect(answersOf(again)).toEqual(rightAnswers(again));
  await pool.close();
});
