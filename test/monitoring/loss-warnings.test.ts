import { describe, expect, it } from 'vitest';
import { gate, sharedCells } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { closed, open, until } from '../support/pools.js';
import { warnings } from '../support/warnings.js';

expectNothingLeftBehind();

describe('the warning about a lost worker', () => {
  const throws = (message: string) => ({ do: 'uncaught', message });
  const messages = (calls: ReturnType<typeof warnings>) => calls.map(([message]) => message);

  it('shows the error of an idle worker with its stack, once for errors from the same place', async () => {
    const warned = warnings();
    const pool = open({ size: 1 });
    for (const count of [1, 2]) {
      const held = gate();
      await pool.run({ do: 'resultThen', gate: held.cells, value: 0, next: throws(`page ${count}`) });
      held.open();
      await until(pool.status$, ({ lostWorkers }) => lostWorkers === count);
    }
    await closed(pool);
    expect(messages(warned)).toEqual([expect.stringMatching(/worker 1 crashed .*page 1.*\n +at .*any.worker.mjs/)]);
  });

  it('comes for each cause if the task then succeeds', async () => {
    const warned = warnings();
    const pool = open({ size: 1 });
    await pool.run({ do: 'inTurn', turns: [throws('stray'), { do: 'exit', code: 4 }, { do: 'echo', value: 0 }] });
    expect(messages(warned)).toEqual([expect.stringContaining('stray'), expect.stringContaining('with code 4')]);
    await closed(pool);
  });

  it('leaves out the cause with which the task fails', async () => {
    const warned = warnings();
    const pool = open({ size: 1 });
    const turns = [{ do: 'exit', code: 4 }, throws('again'), throws('again')];
    await expect(pool.run({ do: 'inTurn', turns })).rejects.toThrow('again');
    await closed(pool);
    expect(messages(warned)).toEqual([expect.stringContaining('with code 4')]);
  });

  it('comes for a failed start, although the next worker starts', async () => {
    const warned = warnings();
    const pool = open({ size: 1, workerData: { counter: sharedCells(1), setups: { 1: { do: 'exit', code: 6 } } } });
    await pool.run({ do: 'echo', value: 0 });
    await closed(pool);
    expect(messages(warned)).toEqual([expect.stringContaining('with code 6')]);
  });
});
