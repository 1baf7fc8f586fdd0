import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, open } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';

expectNothingLeftBehind();

it('large tasks and results arrive intact among other messages, even if workers crash', async () => {
  const pool = open();
  const sizes = [100, 30_000, 5_000, 200_000, 16_000, 64_000];
  // One is many times the size of the pipe buffer, and its worker dies.
  const payloadOf = (i: number): Uint8Array =>
    new Uint8Array(i === 25 ? 9_000_000 : (sizes[i % sizes.length] as number)).fill(i);
  const deaths = [15, 25, 45];
  const tasks = Array.from({ length: 60 }, (_, i) => {
    const echo = { do: 'echo', value: payloadOf(i) };
    return deaths.includes(i) ? { do: 'inTurn', turns: [{ do: 'kill', signal: 'SIGKILL' }, echo] } : echo;
  });
  const outcomes = await all(outcomesOn(pool, tasks));
  expect(outcomes).toHaveLength(tasks.length);
  for (const { index, ...outcome } of outcomes) {
    const value = outcome.status === 'done' && (outcome.value as Uint8Array);
    expect(value && Buffer.compare(value, payloadOf(index)), `task ${index}`).toBe(0);
  }
  await closed(pool);
});
