import { expect, it } from 'vitest';
import { gate } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, latest, open, until, workersIn } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

it('pause() lets running tasks finish, dispatches no more, and stops unneeded workers', async () => {
  const pool = open({ size: { min: 0, max: 2 }, idleTimeout: 20 });
  const held = gate();
  const running = pool.run({ do: 'gate', gate: held.cells, value: 'ended' });
  await held.arrived(1);
  pool.pause();
  const waiting = pool.run({ do: 'echo', value: 'waited' });
  held.open();
  expect(await running).toBe('ended');
  await until(pool.quorum$, (quorum) => workersIn(quorum, 'starting', 'idle', 'busy', 'stopping').length === 0);
  expect(latest(pool.status$)).toMatchObject({ paused: true, queued: 1, inFlight: 0 });
  pool.resume();
  expect(await waiting).toBe('waited');
  await closed(pool);
});

it('close() of a paused pool finishes the accepted tasks', async () => {
  const pool = openInline();
  pool.pause();
  const results = all(solveOn(pool, echoes(50)));
  const call = pool.run({ do: 'echo', value: 1 });
  // The number of tasks pulled per turn depends on the clock, and tasks that were not pulled are not accepted.
  await until(pool.status$, ({ pulled }) => pulled === 51);
  await closed(pool);
  expect(await call).toBe(1);
  expect(await results).toHaveLength(50);
});

it('a pool that waits for its rate ends when it is terminated', async () => {
  const pool = openInline({ rate: { limit: 1, interval: 1_000_000 } });
  expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
  const waiting = expect(pool.run({ do: 'echo', value: 2 })).rejects.toBe('enough');
  await pool.terminate('enough');
  await waiting;
});
