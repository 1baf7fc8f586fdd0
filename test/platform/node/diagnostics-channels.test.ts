import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { afterEach, expect, it } from 'vitest';
import { openInline } from '../../support/inline-pool.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, open, runPool } from '../../support/pools.js';
import { solveOn } from '../../support/solve-on.js';

expectNothingLeftBehind();

type Message = Readonly<Record<string, unknown>>;
const leaves: (() => void)[] = [];

afterEach(() => {
  for (const leave of leaves.splice(0)) leave();
});

/** Returns a list that collects the messages of a channel from now on. */
function notified(name: string): Message[] {
  const messages: Message[] = [];
  const listener = (message: unknown): number => messages.push(message as Message);
  subscribe(`rearguard:${name}`, listener);
  leaves.push(() => unsubscribe(`rearguard:${name}`, listener));
  return messages;
}

it('report the start and the end of every task, with its running time', async () => {
  const starts = notified('task:start');
  const ends = notified('task:end');
  await runPool(echoes(50));
  expect(starts.map(({ index }) => index).sort((a, b) => Number(a) - Number(b))).toEqual([...Array(50).keys()]);
  expect(ends).toHaveLength(50);
  for (const message of [...starts, ...ends]) {
    expect(message).toMatchObject({ pool: 'any.worker.mjs', attempt: 1, task: { do: 'echo', value: message.index } });
    expect(message.workerId).toBeGreaterThan(0);
  }
  for (const { waitTime } of starts) expect(waitTime).toBeGreaterThanOrEqual(0);
  for (const { runTime } of ends) expect(runTime).toBeGreaterThanOrEqual(0);
});

it('report failed attempts and failed tasks', async () => {
  const [retries, failures, ends] = [notified('task:retry'), notified('task:failed'), notified('task:end')];
  const pool = openInline({ size: 1 });
  await expect(pool.run({ do: 'no such action' }, { retry: 2 })).rejects.toThrow();
  await closed(pool);
  expect(retries.map(({ attempt, delay }) => [attempt, delay])).toEqual([
    [1, 0],
    [2, 0],
  ]);
  expect(failures).toMatchObject([{ attempt: 3, error: { name: 'TaskError' } }]);
  expect(ends).toEqual([]);
});

it('report a rerun after a worker crash as a retry', async () => {
  const retries = notified('task:retry');
  const pool = open({ size: 1 });
  await expect(pool.run({ do: 'exit', code: 3 }, { maxCrashes: 2 })).rejects.toThrow();
  await closed(pool);
  expect(retries).toMatchObject([{ workerId: 1, attempt: 1, delay: 0, error: { name: 'WorkerLostError' } }]);
});

it('report tasks that are cancelled', async () => {
  const cancelled = notified('task:cancelled');
  const pool = openInline({ size: 1 });
  pool.pause();
  const controller = new AbortController();
  const call = pool.run({ do: 'echo', value: 1 }, { signal: controller.signal });
  controller.abort('not wanted');
  await expect(call).rejects.toBe('not wanted');
  await closed(pool);
  expect(cancelled).toMatchObject([{ index: 0, reason: 'not wanted' }]);
});

it('report worker starts, crashes and stops, and the phases of the pool', async () => {
  const [ready, lost, stopped, phases] = [
    notified('worker:ready'),
    notified('worker:lost'),
    notified('worker:stopped'),
    notified('pool:phase'),
  ];
  const pool = open({ size: 1 });
  await expect(all(solveOn(pool, [{ do: 'exit', code: 3 }], { maxCrashes: 1 }))).rejects.toThrow();
  expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
  await closed(pool);
  expect(ready.map(({ workerId }) => workerId)).toEqual([1, 2]);
  expect(lost).toMatchObject([{ pool: 'any.worker.mjs', workerId: 1, reason: 'exited with code 3', exitCode: 3 }]);
  expect(stopped.map(({ workerId }) => workerId)).toEqual([2]);
  expect(phases.map(({ phase }) => phase)).toEqual(['running', 'draining', 'stopped']);
});
