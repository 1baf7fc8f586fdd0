import { createPool } from 'rearguard';
import { expect, it, onTestFinished } from 'vitest';
import { gate } from '../../../support/gate.js';
import { fixture } from '../../../support/pools.js';

it.each(['is terminated', 'exits'])('a thread that %s passes on its Web Lock', async (ending) => {
  const pool = createPool(fixture('environment/locks.worker.mjs'), { size: 2 });
  onTestFinished(() => pool.terminate());
  const [holds, controller] = [gate(), new AbortController()];
  const task = { name: ending, cells: holds.cells };
  const holder = pool.solver('hold').run(task, { signal: controller.signal, maxCrashes: 1 });
  await holds.arrived(1);
  const waiter = pool.solver('wait').run(task);
  await holds.arrived(2);

  if (ending === 'exits') holds.open();
  else controller.abort();
  await expect(holder).rejects.toThrow();
  expect(await waiter).toBe('granted');
});
