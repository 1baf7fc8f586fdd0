import { describe, expect, it } from 'vitest';
import type { Attempt } from '../../../src/addons/report/attempts.js';
import { type RunRecord, RunRecorder, TimeSeries } from '../../../src/addons/report/report.js';
import type { FailedAttempt, Task } from '../../../src/task.js';

const taskOf = (value: unknown): Task => ({ value }) as Task;
const attempt = (from: number, ms: number, rest: Partial<Attempt> = {}): Attempt => ({
  lane: 0,
  from,
  to: from + ms,
  end: 'done',
  task: taskOf(from),
  ...rest,
});

function recordOf(attempts: Iterable<Attempt>, ms: number): RunRecord {
  const records: RunRecord[] = [];
  const recorder = new RunRecorder((record) => records.push(record));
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
    function* many(): Generator<Attempt> {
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
