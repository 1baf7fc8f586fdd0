import { openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createPool } from 'rearguard';
import { trace } from 'rearguard/report';
import { inlineWorker } from 'rearguard/testing';
import { expect, it } from 'vitest';
import { AttemptObserver } from '../../../src/addons/report/attempts.js';
import { TraceWriter } from '../../../src/addons/report/trace.js';
import type { Task } from '../../../src/task.js';
import { temporaryFolder } from '../../support/programs.js';

interface Event {
  readonly name: string;
  readonly ph: string;
  readonly tid: number;
  readonly ts: number;
  readonly dur: number;
}

/** Writes a trace of what `run` reports to the observer, and returns the events of attempts. */
function traced(run: (observer: AttemptObserver) => void, maxIndividualEvents?: number): Event[] {
  const file = join(temporaryFolder(), 'run.json');
  const observer = new AttemptObserver(() => new TraceWriter(openSync(file, 'w'), maxIndividualEvents));
  run(observer);
  observer.phase('stopped');
  return (JSON.parse(readFileSync(file, 'utf8')) as Event[]).filter(({ ph }) => ph === 'X');
}

const batch = (count: number, leasedAt: number): Task[] =>
  Array.from({ length: count }, (_, value) => ({ value, attempts: 0, leasedAt }) as unknown as Task);

it('puts concurrent tasks in separate rows, because the events of one thread must not overlap', () => {
  const events = traced((observer) => {
    observer.workerReady(1);
    for (const until = performance.now() + 30; performance.now() < until; );
    const now = performance.now();
    observer.done(1, batch(3, now - 11), [10, 8, 10], now);
  });
  expect(events.map(({ name }) => name)).toEqual(['0', '1', '2']);
  expect(new Set(events.map(({ tid }) => tid)).size).toBe(3);
});

it('puts consecutive tasks end to end in one row', () => {
  const file = join(temporaryFolder(), 'run.json');
  const writer = new TraceWriter(openSync(file, 'w'));
  const [task] = batch(1, 0) as [Task];
  // The durations that the worker reports add up to more than the elapsed time.
  for (const from of [0, 10, 20]) writer.attempt({ lane: 0, from, to: from + 10.2001, end: 'done', task });
  writer.over('stopped');
  const events = (JSON.parse(readFileSync(file, 'utf8')) as Event[]).filter(({ ph }) => ph === 'X');
  expect(events.map(({ tid, ts, dur }) => [tid, ts, ts + dur])).toEqual([
    [1, 0, 10_200],
    [1, 10_200, 20_200],
    [1, 20_200, 30_200],
  ]);
});

it('keeps a crashed attempt in the row of its worker, although the loss is reported first', () => {
  const file = join(temporaryFolder(), 'run.json');
  const writer = new TraceWriter(openSync(file, 'w'));
  const [task] = batch(1, 0) as [Task];
  writer.lost(0, 0, 10, 'exited with code 1');
  writer.attempt({ lane: 0, from: 0, to: 10, end: 'retried', task });
  writer.over('stopped');
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject([
    { name: 'process_name' },
    { name: 'thread_name', tid: 1, args: { name: 'worker 1' } },
    { ph: 'i', tid: 1, ts: 10_000 },
    { ph: 'X', tid: 1, ts: 0, dur: 10_000 },
  ]);
});

it('numbers the attempts of a task from 1, whether they fail or succeed', async () => {
  const file = join(temporaryFolder(), 'run.json');
  const worker = inlineWorker((failures: number, { attempt }) => {
    if (attempt <= failures) throw new Error('not yet');
  });
  const pool = createPool(worker, { size: 1, retry: 2 });
  trace(pool, file);
  await pool.run(2);
  await pool.close();
  const events = (JSON.parse(readFileSync(file, 'utf8')) as Event[]).filter(({ ph }) => ph === 'X');
  expect(events).toMatchObject([1, 2, 3].map((attempt) => ({ args: { attempt } })));
});

it('merges short tasks when there are very many', () => {
  const events = traced((observer) => {
    observer.workerReady(1);
    for (let i = 0; i < 60; i++) {
      const now = performance.now();
      observer.done(1, batch(1_000, now), 0, now);
    }
  }, 1_000);
  expect(events.length).toBeLessThan(10_000);
  const tasks = events.map(({ name }) => Number(/^(\d+) tasks$/.exec(name)?.[1] ?? 1));
  expect(tasks.reduce((a, b) => a + b, 0)).toBe(60_000);
});
