import { type DrainOnSignalsOptions, drainOnSignals, pullFrom, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, noop } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeTimeForEach, passUntil, settle, settled, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';
import { emitSignal } from '../support/signals.js';
import { warnings } from '../support/warnings.js';

const ROWS = [...Array(20).keys()];
const worker = inlineWorker((row: number) => wait(10).then(() => row));
const WITH_SIGHUP: DrainOnSignalsOptions = { signals: ['SIGINT', 'SIGTERM', 'SIGHUP'] };

const job = (onInterrupted?: () => void) =>
  workerPool({ scheduler: ROWS, worker, size: 1, queueCapacity: 4, onInterrupted });

function drainingJob(onInterrupted?: () => void, options = WITH_SIGHUP) {
  const job$ = job(onInterrupted);
  onTestFinished(drainOnSignals(job$, options));
  return job$;
}

const stopFirstJob = (signal: NodeJS.Signals): Promise<void> =>
  passUntil(drainingJob(noop).forEach((row) => void (row === 2 && emitSignal(signal))));

fakeTimeForEach();

describe('a later job with drainOnSignals', () => {
  it.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const)('runs no task after %s', async (signal, exitCode) => {
    const onInterrupted = vi.fn();
    const later$ = drainingJob(onInterrupted);
    await stopFirstJob(signal);
    expect([await passUntil(all(later$)), process.exitCode]).toEqual([[], exitCode]);
    expect(onInterrupted.mock.calls).toMatchObject([[{ done: 0, message: expect.stringContaining(signal) }]]);
  });

  it("fails without onInterrupted, and leaves the program's own exit code", async () => {
    warnings();
    await stopFirstJob('SIGTERM');
    process.exitCode = 7;
    const [error] = await settled(all(drainingJob()));
    expect([error, process.exitCode]).toMatchObject([{ name: 'PoolClosedError', done: 0 }, 7]);
  });
});

describe('a later job runs in full', () => {
  it('after SIGHUP', async () => {
    await stopFirstJob('SIGHUP');
    expect(await passUntil(all(drainingJob()))).toEqual(ROWS);
  });

  it('without drainOnSignals', async () => {
    await stopFirstJob('SIGINT');
    expect(await passUntil(all(job()))).toEqual(ROWS);
  });

  it('if it drains only on other signals', async () => {
    await stopFirstJob('SIGINT');
    expect(await passUntil(all(drainingJob(undefined, { signals: ['SIGTERM'] })))).toEqual(ROWS);
  });

  it.each([0, undefined])('once the program has set the exit code to %s', async (exitCode) => {
    await stopFirstJob('SIGINT');
    process.exitCode = exitCode;
    expect(await passUntil(all(drainingJob()))).toEqual(ROWS);
  });

  it('if a failed cleanup has set the exit code after the program had cleared it', async () => {
    warnings();
    await stopFirstJob('SIGINT');
    process.exitCode = 0;
    const close = (): never => {
      throw new Error('already closed');
    };
    const cursor = { [Symbol.iterator]: () => ({ next: () => ({ value: 1 }), return: close }) };
    await settle(firstValueFrom(pullFrom(cursor)));
    expect([await passUntil(all(drainingJob())), process.exitCode]).toEqual([ROWS, 1]);
  });
});
