import { fromProcess, SourceError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler } from 'rearguard/worker';
import { describe, expect, it } from 'vitest';
import { inlineSolver, runInline } from '../../support/inline-pool.js';
import { describeOnProcesses } from '../../support/isolation.js';
import { fixture, report, type TestTask, until } from '../../support/pools.js';
import { itOnPosix } from '../../support/posix.js';

describeOnProcesses('scheduler/from-thread');

describe('fromProcess', () => {
  const url = fixture('scheduler/tasks.worker.mjs');

  it('runs the scheduler in another process, which is gone when the run ends', async () => {
    const pool$ = workerPool({ scheduler: fromProcess<TestTask>(url, { kind: 'pid' }), worker: inlineSolver, size: 1 });
    const ended = report(pool$);
    await until(pool$.status$, ({ done }) => done > 0);
    pool$.drain();
    const [pid] = (await ended).results;
    expect(() => process.kill(pid as number, 0)).toThrow('ESRCH');
  });

  itOnPosix('errors the run after the received tasks if the process is killed', async () => {
    let isKilled = false;
    const { results, failure, status, quorum } = await runInline(fromProcess<TestTask>(url, { kind: 'pid' }), {
      processResult(pid) {
        if (!isKilled) process.kill(pid as number, 'SIGKILL');
        isKilled = true;
        return pid;
      },
    });
    expect(results).toHaveLength(status.pulled);
    expect(failure?.error).toBeInstanceOf(SourceError);
    expect(String(failure?.error)).toContain('the scheduler process was killed by SIGKILL');
    expect(quorum.members.find(({ kind }) => kind === 'scheduler')?.state).toBe('lost');
  });

  it('runs what exposeScheduler returned on this thread, with a copy of the data', async () => {
    const received: number[][] = [];
    const tasks = exposeScheduler((numbers: number[]) => {
      received.push(numbers);
      return numbers;
    });
    const data = [1, 2, 3];
    const worker = inlineWorker((n: number) => n * 2);
    const { results } = await report(workerPool({ scheduler: fromProcess(tasks, data), worker, size: 1 }));
    expect({ results, received }).toEqual({ results: [2, 4, 6], received: [data] });
    expect(received[0]).not.toBe(data);
  });

  it('errors the run for a task with shared memory', async () => {
    const { failure } = await runInline(fromProcess<TestTask>(url, { kind: 'shared' }));
    expect(failure?.error).toMatchObject({ name: 'SourceError', cause: { name: 'DataCloneError' } });
  });

  it.each<[string, unknown, unknown, string]>([
    ['a string', './tasks.worker.js', undefined, 'fromProcess.worker'],
    ['no URL', undefined, undefined, 'fromProcess.worker'],
    ['a factory', () => undefined, undefined, 'fromProcess.worker'],
    ['a data: URL', new URL('data:text/javascript,'), undefined, 'fromProcess.worker'],
    ['a solver', inlineSolver, undefined, 'fromProcess.worker'],
    ['shared memory as data', url, new SharedArrayBuffer(4), 'fromProcess.data'],
  ])('rejects %s at the call', (_, given, data, option) => {
    expect(() => fromProcess(given as URL, data)).toThrow(expect.objectContaining({ name: 'OptionError', option }));
  });
});
