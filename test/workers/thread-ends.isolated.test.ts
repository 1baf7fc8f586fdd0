import { Session } from 'node:inspector';
import { Worker } from 'node:worker_threads';
import { createPool, fromThread, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { gate } from '../support/gate.js';
import { fixture, report } from '../support/pools.js';
import { waitUntil } from '../support/wait-for.js';

afterEach(() => void vi.restoreAllMocks());

it.each(['exits at load', 'exits in a task', 'is terminated'])('does not inspect a worker that %s', async (when) => {
  const { post } = Session.prototype;
  const inspected = new Set<string>();
  // Commands are refused, so that none reaches a worker that is ending.
  vi.spyOn(Session.prototype, 'post').mockImplementation(function (this: Session, ...args: unknown[]) {
    if (args[0] !== 'NodeWorker.sendMessageToWorker') return Reflect.apply(post, this, args);
    inspected.add((args[1] as { sessionId: string }).sessionId);
    throw new Error('refused');
  });
  const held = gate();
  const start = (when: string) => {
    const options = {
      size: 1,
      resourceLimits: { maxOldGenerationSizeMb: 256 },
      workerData: { gate: held.cells, when },
    };
    const pool = createPool(fixture('exits-at-gate.worker.mjs'), options);
    pool.run(0).catch(() => undefined);
    return pool;
  };
  const thread = new Promise<Worker>((resolve) => process.once('worker', resolve));
  const pools = [start(when), start('runs')];
  await held.arrived(2);
  if (when === 'is terminated') {
    vi.spyOn(Worker.prototype, 'terminate').mockResolvedValueOnce(1);
    await (await thread).terminate();
  }
  inspected.clear();
  // The checks of the other worker serve as the clock.
  const { calls } = vi.mocked(Session.prototype.post).mockClear().mock;
  await waitUntil(() => calls.length > 3);
  const { size } = inspected;
  held.open();
  await Promise.all(pools.map((pool) => pool.terminate()));
  expect(size).toBe(1);
});

it('lets the thread of a cancelled scheduler load its file', async () => {
  const terminate = vi.spyOn(Worker.prototype, 'terminate');
  const held = gate();
  const scheduler = fromThread(fixture('startup/loads-at-gate.worker.mjs'), { gate: held.cells });
  const run = workerPool({ scheduler, worker: inlineWorker(String), stopTimeout: 600_000 });
  const ended = report(run);
  await held.arrived(1);
  const terminated = run.terminate();
  expect(terminate).not.toHaveBeenCalled();
  held.open();
  await Promise.all([terminated, ended]);
});
