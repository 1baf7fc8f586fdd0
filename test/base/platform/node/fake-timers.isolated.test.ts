import { fileURLToPath } from 'node:url';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fixture } from '../../../support/pools.js';
import { start } from '../../../support/programs.js';

it('responses from threads arrive although the timers were replaced before the import', async () => {
  const { ended } = start('node', ['--no-warnings', fileURLToPath(fixture('environment/fake-timers.mjs'))]);
  expect(await ended).toEqual({ code: 0, stdout: '20\n', stderr: '' });
});

describe.each(['thread', 'process'] as const)('a pool with isolation %s', (isolation) => {
  const worker = fixture('environment/unreliable.worker.mjs');

  it.each(['before', 'after'])('ignores fake timers that are installed %s the import', async (order) => {
    vi.resetModules();
    if (order === 'after') await import('rearguard');
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { createPool } = await import('rearguard');
    const pool = createPool(worker, { size: 1, isolation, gracePeriod: 1_000 });
    const started = pool.run('start', { timeout: 60_000 });
    await vi.runAllTimersAsync();
    expect(await started).toBe('start in attempt 1');
    await expect(pool.run('exit', { maxCrashes: 1 })).rejects.toMatchObject({ name: 'WorkerLostError' });
    await expect(pool.run('block', { timeout: 10 })).rejects.toMatchObject({ name: 'TaskTimeoutError' });
    expect(await pool.run('throw', { retry: { count: 1, delay: 10 } })).toBe('throw in attempt 2');
    await pool.close();
  });

  it('starts inside TestScheduler.run', async () => {
    const { createPool } = await import('rearguard');
    const pool = new TestScheduler(() => undefined).run(() => createPool(worker, { size: 1, isolation }));
    expect(await pool.run('start')).toBe('start in attempt 1');
    await pool.close();
  });
});
