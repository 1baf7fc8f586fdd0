import { expect, it } from 'vitest';
import { gate } from '../support/gate.js';
import { describeOnThreads } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, expectEnd, open, type TestTask, until, workersIn } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

it.each([
  ['cancels cooperatively', 'untilAborted'],
  ['polls context.aborted in a synchronous loop', 'spinUntilAborted'],
])('rejects run() with the reason of its signal, and keeps the worker where the solver %s', async (_, action) => {
  const pool = open({ size: 1 });
  const held = gate();
  const controller = new AbortController();
  const call = expect(pool.run({ do: action, gate: held.cells }, { signal: controller.signal })).rejects.toBe('enough');
  await held.arrived(1);
  controller.abort('enough');
  await call;
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1, attempt: 1 });
  expect(await closed(pool)).toMatchObject({ done: 1, cancelled: 1, lostWorkers: 0 });
});

it.each([
  ['ignores its signal', 'never'],
  ['blocks its thread', 'spin'],
])('terminates the worker after stopTimeout if a cancelled task %s, while other tasks continue', async (_, action) => {
  const pool = open({ stopTimeout: 50 });
  const held = gate();
  const controller = new AbortController();
  const tasks = [{ do: action, gate: held.cells }];
  const stream = expect(all(solveOn(pool, tasks, { signal: controller.signal }))).rejects.toBe('enough');
  await held.arrived(1);
  const others = all(outcomesOn(pool, echoes(60)));
  controller.abort('enough');
  await stream;
  for (const outcome of await others) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
  expect(await others).toHaveLength(60);
  await until(pool.status$, ({ lostWorkers }) => lostWorkers === 1);
  await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').includes(3));
  expect(await closed(pool)).toMatchObject({ done: 60, cancelled: 1, retried: 0, lostWorkers: 1 });
});

describeOnThreads(() => {
  it('reports every task of a stream that its signal cancelled, then errors with the reason', async () => {
    const pool = open({ size: 1, queueCapacity: 8 });
    const held = gate();
    const controller = new AbortController();
    const tasks: TestTask[] = [...echoes(3), { do: 'untilAborted', gate: held.cells }, ...echoes(5)];
    const states: string[] = [];
    const ended = new Promise((resolve) => {
      outcomesOn(pool, tasks, { signal: controller.signal }).subscribe({
        next: ({ index, status }) => (states[index] = status),
        error: resolve,
      });
    });
    await until(pool.status$, ({ done }) => done === 3);
    await held.arrived(1);
    controller.abort('enough');
    expect(await ended).toBe('enough');
    expect(states).toEqual([...Array(3).fill('done'), ...Array(6).fill('cancelled')]);
    expect(await closed(pool)).toMatchObject({ pulled: 9, done: 3, cancelled: 6, lostWorkers: 0 });
  });

  it('ignores the result of a cancelled task', async () => {
    const pool = open({ size: 1 });
    const held = gate();
    const controller = new AbortController();
    const outcomes = [pool.run({ do: 'gate', gate: held.cells, value: 1 }, { signal: controller.signal })];
    const settled = Promise.allSettled(outcomes);
    await held.arrived(1);
    controller.abort('enough');
    held.open();
    expect(await settled).toEqual([{ status: 'rejected', reason: 'enough' }]);
    expect(await pool.run({ do: 'echo', value: 2 })).toBe(2);
    expect(await closed(pool)).toMatchObject({ done: 1, cancelled: 1, lostWorkers: 0 });
  });

  it('does not fail a cancelled task whose worker crashes', async () => {
    const pool = open({ size: 1 });
    const held = gate();
    const controller = new AbortController();
    const task = { do: 'onAbort', gate: held.cells, next: { do: 'exit', code: 1 } };
    const call = expect(pool.run(task, { signal: controller.signal })).rejects.toBe('enough');
    await held.arrived(1);
    controller.abort('enough');
    await call;
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2, attempt: 1 });
    expect(await closed(pool)).toMatchObject({ done: 1, failed: 0, cancelled: 1, lostWorkers: 1 });
  });

  it('terminate() is idempotent, and a later close() resolves', async () => {
    const pool = open({ stopTimeout: 50 });
    const held = gate();
    const reason = new Error('enough');
    const calls = ['never', 'spin'].map((action) => pool.run({ do: action, gate: held.cells }));
    await held.arrived(2);
    const stream = all(solveOn(pool, echoes(1_000)));
    const settled = Promise.allSettled([...calls, stream]);
    // On a busy machine, the tasks are pulled in several turns.
    await until(pool.status$, ({ pulled }) => pulled === 1_002);
    await Promise.all([pool.terminate(reason), pool.terminate(new Error('again')), pool.close()]);
    expect(await settled).toEqual(Array(3).fill({ status: 'rejected', reason }));
    await pool.terminate();
    await pool.close();
    expect(await expectEnd(pool)).toMatchObject({ pulled: 1_002, cancelled: 1_002 });
  });

  it('terminate() interrupts a close() that is waiting for a running task', async () => {
    const pool = open({ size: 1 });
    const held = gate();
    const reason = new Error('enough');
    const call = expect(pool.run({ do: 'untilAborted', gate: held.cells })).rejects.toBe(reason);
    await held.arrived(1);
    const closing = pool.close();
    await pool.terminate(reason);
    await closing;
    await call;
    await expectEnd(pool);
  });
});
