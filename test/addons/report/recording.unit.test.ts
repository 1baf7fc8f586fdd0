import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { AttemptListener, type RunEvents, type TimedAttempt } from '../../../src/addons/report/attempts.js';
import { errorLocation, withLocation } from '../../../src/addons/report/error-location.js';
import { type RunRecord, RunRecorder, TimeSeries } from '../../../src/addons/report/report.js';
import { TaskError } from '../../../src/errors.js';
import type { FailedAttempt, Task } from '../../../src/task.js';

describe('the timeline of attempts', () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
  afterEach(() => void vi.useRealTimers());

  interface Run {
    readonly attempts: Pick<TimedAttempt, 'lane' | 'from' | 'to' | 'end'>[];
    readonly losses: [lane: number, from: number, at: number, reason: string][];
    phase: string | undefined;
  }

  function observed(): { listener: AttemptListener; runs: Run[] } {
    const runs: Run[] = [];
    const listener = new AttemptListener((): RunEvents => {
      const run: Run = { attempts: [], losses: [], phase: undefined };
      runs.push(run);
      return {
        attempt: ({ lane, from, to, end }) => void run.attempts.push({ lane, from, to, end }),
        lost: ({ lane, from, at, reason }) => void run.losses.push([lane, from, at, reason]),
        reused: () => undefined,
        failed: () => undefined,
        cancelled: () => undefined,
        over: (phase) => {
          run.phase = phase;
        },
      };
    });
    onTestFinished(() => listener.end('stopped'));
    return { listener, runs };
  }

  /** A task with 0 was never handed to a worker. */
  const AT_START = 0.001;
  const tasks = (leasedAt: number, count: number): Task[] =>
    Array.from({ length: count }, () => ({ leasedAt }) as Task);
  const pass = (ms: number): void => void vi.advanceTimersByTime(ms);
  const loss = { reason: 'exited', exitCode: 1, cause: undefined };

  it('is reconstructed sequentially from the end of their batch', () => {
    const { listener, runs } = observed();
    listener.workerReady(1);
    pass(100);
    listener.done(1, tasks(AT_START, 2), [10, 20], performance.now());
    expect(runs[0]?.attempts).toEqual([
      { lane: 0, from: 70, to: 80, end: 'done' },
      { lane: 0, from: 80, to: 100, end: 'done' },
    ]);
  });

  it('overlaps attempts whose total duration exceeds the elapsed time', () => {
    const { listener, runs } = observed();
    listener.workerReady(1);
    pass(50);
    const leasedAt = performance.now();
    pass(50);
    listener.done(1, tasks(leasedAt, 2), [40, 45], performance.now());
    expect(runs[0]?.attempts.map(({ from, to }) => [from, to])).toEqual([
      [60, 100],
      [55, 100],
    ]);
  });

  it('assigns the row of a crashed worker to its replacement, and shows the last attempt there', () => {
    const { listener, runs } = observed();
    listener.workerReady(1);
    listener.workerReady(2);
    pass(3);
    listener.started(1, tasks(AT_START, 1));
    pass(7);
    listener.workerLost(1, loss);
    listener.workerLost(2, loss);
    listener.failed({} as Task, { workerId: 1, runTime: 4 } as FailedAttempt);
    listener.workerReady(3);
    pass(10);
    listener.done(3, tasks(performance.now() - 5, 1), 5, performance.now());
    expect(runs[0]).toMatchObject({
      losses: [
        [0, 3, 10, 'exited'],
        [1, 10, 10, 'exited'],
      ],
      attempts: [
        { lane: 0, from: 6, to: 10, end: 'failed' },
        { lane: 0, from: 15, to: 20, end: 'done' },
      ],
    });
  });

  it('shows a lost worker as idle if its tasks were moved or cancelled', () => {
    const { listener, runs } = observed();
    const [moved, cancelled] = [tasks(AT_START, 1), tasks(AT_START, 1)];
    listener.started(1, [...moved, ...cancelled]);
    listener.started(2, moved);
    listener.cancelled(cancelled);
    pass(10);
    listener.workerLost(1, loss);
    expect(runs[0]?.losses).toEqual([[0, 10, 10, 'exited']]);
  });

  it('needs few rows for many workers', () => {
    const { listener, runs } = observed();
    for (let worker = 1; worker <= 10_000; worker++) {
      listener.workerReady(worker);
      listener.done(worker, tasks(AT_START, 1), 0, 0);
      listener.workerStopped(worker - 1);
    }
    expect(Math.max(...(runs[0]?.attempts ?? []).map(({ lane }) => lane))).toBe(1);
  });

  it('is reset for each run', () => {
    const { listener, runs } = observed();
    listener.opened();
    listener.phase('stopped');
    pass(1_000);
    listener.opened();
    pass(5);
    listener.done(9, tasks(AT_START, 1), 5, performance.now());
    listener.end('running');
    listener.end('running');
    expect(runs.map(({ phase }) => phase)).toEqual(['stopped', 'running']);
    expect(runs[1]?.attempts).toEqual([{ lane: 0, from: 0, to: 5, end: 'done' }]);
  });
});

describe('the recorder', () => {
  const taskOf = (value: unknown): Task => ({ value }) as Task;
  const attempt = (from: number, ms: number, rest: Partial<TimedAttempt> = {}): TimedAttempt => ({
    lane: 0,
    from,
    to: from + ms,
    end: 'done',
    workerId: 1,
    task: taskOf(from),
    ...rest,
  });

  function recordOf(attempts: Iterable<TimedAttempt>, ms: number): RunRecord {
    const records: RunRecord[] = [];
    const recorder = new RunRecorder((record) => records.push(record), true);
    for (const each of attempts) recorder.attempt(each);
    recorder.over('stopped', ms);
    expect(records).toHaveLength(1);
    return records[0] as RunRecord;
  }

  const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

  describe('the recording of a run', () => {
    it('is complete for a small run', () => {
      const failure = { attempt: 2, error: new Error('no'), runTime: 3, workerId: 1 };
      const { bars, failures, slowest, done, failed, lanes } = recordOf(
        [
          attempt(0, 10),
          attempt(2, 20, { lane: 1, task: taskOf({ id: 7 }) }),
          attempt(12, 3, { end: 'failed', failure: failure as unknown as FailedAttempt }),
        ],
        30,
      );
      expect({ done, failed, lanes }).toEqual({ done: 2, failed: 1, lanes: 2 });
      expect(bars.map(({ from }) => from)).toEqual([12, 0, 2]);
      expect(slowest[0]).toMatchObject({ lane: 1, from: 2, to: 22, task: '{ id: 7 }' });
      expect(failures).toMatchObject([{ task: '12', error: 'Error: no', attempts: 2, ms: 3 }]);
    });

    it('does not grow with the number of tasks', () => {
      const error = new Error('x'.repeat(10_000));
      function* many(): Generator<TimedAttempt> {
        for (let n = 0; n < 50_000; n++) {
          const isSlow = n % 100 === 0;
          yield attempt(n, isSlow ? 5 + n / 1_000 : 0.5, { lane: n % 4, task: taskOf('task '.repeat(1_000)) });
          if (n % 10 === 0) {
            const failure = { attempt: 1, error, runTime: 1, workerId: 1 };
            yield attempt(n, 0.1, { end: 'failed', failure });
          }
        }
      }
      const record = recordOf(many(), 50_000);
      expect(JSON.stringify(record).length).toBeLessThan(400_000);
      expect(record).toMatchObject({ done: 50_000, failed: 5_000 });
      expect(sum(record.doneByTime)).toBe(50_000);
      expect(sum(record.failedByTime)).toBe(5_000);
      expect(sum(record.durations.map(([, count]) => count))).toBe(55_000);
      // The timeline includes the first failures even though they are short.
      expect(record.failedBars.slice(0, 2)).toMatchObject([{ from: 0 }, { from: 10 }]);
      expect(sum(record.deadByTime)).toBe(5_000);
      // The slowest tasks are listed in descending order of duration.
      expect(record.slowest.map(({ from }) => from)).toEqual(Array.from({ length: 20 }, (_, i) => 49_900 - 100 * i));
    });
  });

  describe('a time series', () => {
    it('keeps its sums while its buckets grow', () => {
      const series = new TimeSeries();
      for (let at = 0; at < 10_000; at += 10) series.add('some', at, 1);
      series.addTime('busy', 1.5, 9_000.25);
      expect(sum(series.upTo('some', 9_999))).toBe(1_000);
      expect(sum(series.upTo('busy', 9_999))).toBeCloseTo(8_998.75);
      expect(series.upTo('some', 9_999).length).toBeLessThanOrEqual(512);
      expect(Math.max(...series.upTo('busy', 9_999))).toBeLessThanOrEqual(series.bucketMs);
    });
  });
});

describe('the location of an error', () => {
  const thrownAt = (frames: readonly string[], message = 'no', cause?: unknown): Error =>
    Object.assign(new Error(message, { cause }), {
      stack: [`Error: ${message}`, ...frames.map((frame) => `    at ${frame}`)].join('\n'),
    });
  const failed = (cause: unknown): Error => new TaskError('task 1 failed', 1, 1, { cause });
  const POOL = 'run (file:///app/node_modules/rearguard/dist/node/worker.js:9:9)';
  const PACKAGE = 'parse (/app/node_modules/yaml/index.js:1:2)';

  it.each([
    ['a function', [`solve (${pathToFileURL('/app/a.mjs')}:3:4)`, POOL], `${resolve('/app/a.mjs')}:3:4`],
    ['an anonymous function', [`async ${pathToFileURL('/app/a b.mjs')}?v=1:3:4`], `${resolve('/app/a b.mjs')}:3:4`],
    ['CommonJS, with brackets in the path', ['Object.solve [as a] (/app (old)/a.cjs:3:4)'], '/app (old)/a.cjs:3:4'],
    ['the same without a name', ['/app (old)/a.cjs:3:4'], '/app (old)/a.cjs:3:4'],
    ['a Windows path', ['solve (C:\\app\\a.cjs:3:4)'], 'C:\\app\\a.cjs:3:4'],
    ['a Windows path as Vite writes it', ['solve (C:/app/a.ts:3:4)'], 'C:/app/a.ts:3:4'],
    ['the working directory', [`${pathToFileURL('lib/a.mjs')}:3:4`], `${join('lib', 'a.mjs')}:3:4`],
    ['the caller of Node', ['JSON.parse (<anonymous>)', 'open (node:fs:1:2)', '/app/a.js:3:4'], '/app/a.js:3:4'],
    ['the caller of eval', ['eval (eval at f (/app/a.js:1:1), <anonymous>:1:1)', 'f (/app/a.js:3:4)'], '/app/a.js:3:4'],
    ['the caller of a package', [PACKAGE, '/app/a.js:3:4'], '/app/a.js:3:4'],
    ['a package with no visible caller', [POOL, PACKAGE], '/app/node_modules/yaml/index.js:1:2'],
    ['frames of the pool are ignored', [POOL], undefined],
  ])('the location of an error: %s', (_, frames, place) => {
    expect(errorLocation(failed(thrownAt(frames)))).toBe(place);
  });

  it('is not in a stack that the message quotes, and is added to the escaped text', () => {
    const error = failed(thrownAt(['/app/a.js:3:4'], 'Command failed\n    at /other/b.js:1:1'));
    expect(withLocation('one\ntwo', error)).toBe('one\\ntwo (/app/a.js:3:4)');
  });

  it('is that of a cause, if the error has none', () => {
    expect(errorLocation(failed(thrownAt([], 'no', thrownAt(['/app/a.js:3:4']))))).toBe('/app/a.js:3:4');
  });

  it('is unknown for non-errors and circular causes', () => {
    const circle = thrownAt([]);
    circle.cause = circle;
    expect([failed('text'), failed(undefined), failed(circle)].map(errorLocation)).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });
});
