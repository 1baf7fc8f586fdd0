import { Worker } from 'node:worker_threads';
import { fromThread, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { gate } from '../support/gate.js';
import { fixture, report } from '../support/pools.js';

afterEach(() => void vi.restoreAllMocks());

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
