import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type Attempt, AttemptObserver, type RunEvents } from '../../../src/addons/report/attempts.js';
import type { FailedAttempt, Task } from '../../../src/task.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

interface Run {
  readonly attempts: Pick<Attempt, 'lane' | 'from' | 'to' | 'end'>[];
  readonly losses: [lane: number, from: number, at: number, reason: string][];
  phase: string | undefined;
}

function observed(): { observer: AttemptObserver; runs: Run[] } {
  const runs: Run[] = [];
  const observer = new AttemptObserver((): RunEvents => {
    const run: Run = { attempts: [], losses: [], phase: undefined };
    runs.push(run);
    return {
      attempt: ({ lane, from, to, end }) => void run.attempts.push({ lane, from, to, end }),
      lost: (lane, from, at, reason) => void run.losses.push([lane, from, at, reason]),
      cancelled: () => undefined,
      over: (phase) => {
        run.phase = phase;
      },
    };
  });
  return { observer, runs };
}

/** A task with 0 was never handed to a worker. */
const AT_START = 0.001;
const tasks = (leasedAt: number, count: number): Task[] => Array.from({ length: count }, () => ({ leasedAt }) as Task);
const pass = (ms: number): void => void vi.advanceTimersByTime(ms);
const loss = { reason: 'exited', exitCode: 1, cause: undefined };

describe('the timeline of attempts', () => {
  it('is reconstructed sequentially from the end of their batch', () => {
    const { observer, runs } = observed();
    observer.workerReady(1);
    pass(100);
    observer.done(1, tasks(AT_START, 2), [10, 20], performance.now());
    expect(runs[0]?.attempts).toEqual([
      { lane: 0, from: 70, to: 80, end: 'done' },
      { lane: 0, from: 80, to: 100, end: 'done' },
    ]);
  });

  it('overlaps attempts whose total duration exceeds the elapsed time', () => {
    const { observer, runs } = observed();
    observer.workerReady(1);
    pass(50);
    const leasedAt = performance.now();
    pass(50);
    observer.done(1, tasks(leasedAt, 2), [40, 45], performance.now());
    expect(runs[0]?.attempts.map(({ from, to }) => [from, to])).toEqual([
      [60, 100],
      [55, 100],
    ]);
  });

  it('assigns the row of a crashed worker to its replacement, and shows the last attempt there', () => {
    const { observer, runs } = observed();
    observer.workerReady(1);
    observer.workerReady(2);
    pass(3);
    observer.started(1, tasks(AT_START, 1));
    pass(7);
    observer.workerLost(1, loss);
    observer.workerLost(2, loss);
    observer.failed({} as Task, { workerId: 1, runTime: 4 } as FailedAttempt);
    observer.workerReady(3);
    pass(10);
    observer.done(3, tasks(performance.now() - 5, 1), 5, performance.now());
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

  it('needs few rows for many workers', () => {
    const { observer, runs } = observed();
    for (let worker = 1; worker <= 10_000; worker++) {
      observer.workerReady(worker);
      observer.done(worker, tasks(AT_START, 1), 0, 0);
      observer.workerStopped(worker - 1);
    }
    expect(Math.max(...(runs[0]?.attempts ?? []).map(({ lane }) => lane))).toBe(1);
  });

  it('is reset for each run', () => {
    const { observer, runs } = observed();
    observer.opened();
    observer.phase('stopped');
    pass(1_000);
    observer.opened();
    pass(5);
    observer.done(9, tasks(AT_START, 1), 5, performance.now());
    observer.end('running');
    observer.end('running');
    expect(runs.map(({ phase }) => phase)).toEqual(['stopped', 'running']);
    expect(runs[1]?.attempts).toEqual([{ lane: 0, from: 0, to: 5, end: 'done' }]);
  });
});
