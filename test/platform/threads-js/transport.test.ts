import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { createPool } from 'rearguard';
import { expect, it, vi } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { fixture } from '../../support/pools.js';
import { start } from '../../support/programs.js';

expectNothingLeftBehind();

it('sends a task as one call of threads.js, and gets one value of its Observable back', async () => {
  let thread!: Worker;
  const pool = createPool(() => (thread = new Worker(fixture('threads/double.worker.mjs'))), { size: 1 });
  await pool.run(0);
  const sent = vi.spyOn(thread, 'postMessage');
  const received: { type: string; uid: number }[] = [];
  thread.on('message', (message) => received.push(message));

  expect([await pool.run(1), await pool.run(2)]).toEqual([2, 4]);
  expect(sent.mock.calls.map(([{ type }]) => type)).toEqual(['run', 'run']);
  await pool.close();
  expect(new Set(received.map(({ type, uid }) => `${type} ${uid}`))).toEqual(new Set([`result ${received[0]?.uid}`]));
});

it('adds no global or signal handler, and ignores the serializers of the application', async () => {
  const { stdout, ...rest } = await start('node', [fileURLToPath(fixture('threads-js/converts-all.mjs'))]).ended;
  expect(rest).toEqual({ code: 0, stderr: '' });
  expect(JSON.parse(stdout)).toEqual({ added: [], results: [2, 3] });
});
