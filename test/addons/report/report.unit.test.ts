import { existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createPool, drainOnSignals, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { report, trace } from 'rearguard/report';
import { showProgress } from 'rearguard/terminal';
import { inlineWorker } from 'rearguard/testing';
import { NEVER } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { AttemptListener } from '../../../src/addons/report/attempts.js';
import { TraceWriter } from '../../../src/addons/report/trace.js';
import type { Task } from '../../../src/task.js';
import { temporaryFolder } from '../../support/programs.js';

describe.each([
  ['report', report],
  ['trace', trace],
])('%s', (_, write) => {
  it('does not affect the pool if the file cannot be written', () => {
    const observe = vi.fn();
    const pool = { status$: NEVER, observe };
    expect(() => write(pool, join(temporaryFolder(), 'missing', 'run'))).toThrow('file cannot be written: ENOENT');
    expect(observe).not.toHaveBeenCalled();
  });

  it.each([undefined, true])('shows errors, and tasks only on request (includeTasks: %s)', async (includeTasks) => {
    const file = join(temporaryFolder(), 'run');
    const worker = inlineWorker((address: string) => {
      if (!address.includes('@')) throw new Error('not an address');
    });
    const job$ = workerPool({ scheduler: ['secret@example.com', 'secret'], worker, deadLetters: { next() {} } });
    write(job$, file, { includeTasks });
    await job$.forEach(() => {});
    const text = readFileSync(file, 'utf8');
    expect(text).toContain('not an address');
    expect(text).toContain(includeTasks ? '"secret"' : '"task 1"');
    expect(text).not.toContain(includeTasks ? '"task 1"' : 'secret');
  });

  it('shares one exit listener, and removes it when the pool stops', async () => {
    const pool = createPool(inlineWorker(String));
    const before = process.listenerCount('exit');
    for (const name of ['a', 'b']) write(pool, join(temporaryFolder(), name));
    expect(process.listenerCount('exit')).toBe(before + 1);
    await pool.close();
    expect(process.listenerCount('exit')).toBe(before);
  });

  it('does not touch the file if there is no pool', () => {
    const file = join(temporaryFolder(), 'run');
    expect(() => write({ status$: NEVER }, file)).toThrow('pool must be the return value of createPool or workerPool');
    expect(existsSync(file)).toBe(false);
  });
});

describe('the report of a pool', () => {
  const recordIn = (page: string): unknown =>
    JSON.parse(/id="run">(.*?)<\/script>/s.exec(readFileSync(page, 'utf8'))?.[1] as string);

  it('outcomes from a journal are counted, and no worker is drawn for them', async () => {
    const folder = temporaryFolder();
    const [page, events] = [join(folder, 'run.html'), join(folder, 'run.json')];
    const job = (tasks: string[]) =>
      workerPool({
        scheduler: tasks,
        worker: inlineWorker((task: string) => {
          if (task === 'bad') throw new Error('no');
          return task;
        }),
        size: 1,
        journal: fileJournal(join(folder, 'journal'), { id: String, replay: 'results' }),
        deadLetters: { next: () => undefined },
      });
    await job(['a', 'bad', 'b']).forEach(() => {});
    const resumed$ = job(['a', 'bad', 'b', 'c']);
    report(resumed$, page, { includeTasks: true });
    trace(resumed$, events);
    await resumed$.forEach(() => {});
    expect(recordIn(page)).toMatchObject({
      lanes: 1,
      done: 1,
      reused: 2,
      bars: [{ task: 'c' }],
      failures: [{ task: 'bad', location: expect.stringMatching(/report\.unit\.test\.ts:\d+:\d+$/) }],
    });
    expect(readFileSync(events, 'utf8').match(/"ph":"X"/g)).toHaveLength(1);
  });

  it('report rejects invalid options', () => {
    const pool$ = workerPool({ scheduler: [1], worker: inlineWorker((task: number) => task) });
    const page = join(temporaryFolder(), 'run.html');
    expect(() => report(pool$, page, { earlier: { done: -1, failed: 0 } })).toThrow('earlier must be { done, failed }');
  });
});

describe('the trace', () => {
  interface Event {
    readonly name: string;
    readonly ph: string;
    readonly tid: number;
    readonly ts: number;
    readonly dur: number;
  }

  /** Writes a trace of what `run` reports to the listener, and returns the events of attempts. */
  function traced(run: (listener: AttemptListener) => void, maxIndividualEvents?: number): Event[] {
    const file = join(temporaryFolder(), 'run.json');
    const listener = new AttemptListener(() => new TraceWriter(openSync(file, 'w'), {}, maxIndividualEvents));
    run(listener);
    listener.phase('stopped');
    return (JSON.parse(readFileSync(file, 'utf8')) as Event[]).filter(({ ph }) => ph === 'X');
  }

  const batch = (count: number, leasedAt: number): Task[] =>
    Array.from({ length: count }, (_, index) => ({ index, attempts: 0, leasedAt }) as unknown as Task);

  it('puts concurrent tasks in separate rows, because the events of one thread must not overlap', () => {
    const events = traced((listener) => {
      listener.workerReady(1);
      for (const until = performance.now() + 30; performance.now() < until; );
      const now = performance.now();
      listener.done(1, batch(3, now - 11), [10, 8, 10], now);
    });
    expect(events.map(({ name }) => name)).toEqual(['task 0', 'task 1', 'task 2']);
    expect(new Set(events.map(({ tid }) => tid)).size).toBe(3);
  });

  it('puts consecutive tasks end to end in one row', () => {
    const file = join(temporaryFolder(), 'run.json');
    const writer = new TraceWriter(openSync(file, 'w'));
    const [task] = batch(1, 0) as [Task];
    // The durations that the worker reports add up to more than the elapsed time.
    for (const from of [0, 10, 20])
      writer.attempt({ lane: 0, workerId: 7, from, to: from + 10.2001, end: 'done', task });
    writer.over();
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
    writer.lost({ lane: 0, workerId: 7, from: 0, at: 10, reason: 'exited with code 1' });
    writer.attempt({ lane: 0, workerId: 7, from: 0, to: 10, end: 'retried', task });
    writer.over();
    expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject([
      { name: 'process_name' },
      { name: 'thread_name', tid: 1, args: { name: 'slot 1' } },
      { ph: 'i', tid: 1, ts: 10_000, args: { workerId: 7 } },
      { ph: 'X', tid: 1, ts: 0, dur: 10_000, args: { workerId: 7 } },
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
    const events = traced((listener) => {
      listener.workerReady(1);
      for (let i = 0; i < 60; i++) {
        const now = performance.now();
        listener.done(1, batch(1_000, now), 0, now);
      }
    }, 1_000);
    expect(events.length).toBeLessThan(10_000);
    const tasks = events.map(({ name }) => Number(/^(\d+) tasks$/.exec(name)?.[1] ?? 1));
    expect(tasks.reduce((a, b) => a + b, 0)).toBe(60_000);
  });
});

it.each([
  ['showProgress', showProgress],
  ['drainOnSignals', drainOnSignals],
  ['report', (pool: never) => report(pool, join(temporaryFolder(), 'run.html'))],
])('%s says how to write a job if it is not given the pool', (_, use) => {
  const worker = inlineWorker((task: number) => task);
  const stage = solveWith(worker);
  for (const wrong of [stage, NEVER.pipe(stage), workerPool({ scheduler: [1], worker }).pipe(stage), undefined])
    expect(() => use(wrong as never)).toThrow('Write a job as workerPool(…).pipe(…)');
});
