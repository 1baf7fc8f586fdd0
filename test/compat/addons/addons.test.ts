// Ending a thread in the middle of a native call aborts the whole process with some of these add-ons. So each test runs in a process of its own.

import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../support/launch.mjs';
import { temporaryFolder } from '../../support/programs.js';

const PROGRAM = fileURLToPath(new URL('./stop-worker.mjs', import.meta.url));

async function stopWorker(addon: string, how: 'time-out' | 'close', isolation = 'thread'): Promise<unknown> {
  // The databases leave hundreds of megabytes there.
  const env = { ...process.env, TMPDIR: temporaryFolder() };
  const { stdout } = await runProgram(process.execPath, [PROGRAM, addon, how, isolation], { env });
  return JSON.parse(stdout);
}

const FOR_THREADS = [
  'bcrypt',
  'sharp',
  'snappy',
  '@duckdb/node-api',
  '@napi-rs/canvas',
  'classic-level',
  'koffi',
  'sodium-native',
];

/** With these add-ons, ending a thread aborts or blocks the whole process, however long the pool waits. */
const FOR_PROCESSES = ['lmdb', 'zeromq'];

describe.each(FOR_THREADS)('during a native call to %s', (addon) => {
  it('its worker is replaced after a timeout', async () => {
    expect(await stopWorker(addon, 'time-out')).toMatchObject({
      error: 'TaskTimeoutError',
      next: 'answers',
      lostWorkers: 1,
      lingering: 1,
    });
  });

  it('the pool can close', async () => {
    expect(await stopWorker(addon, 'close')).toMatchObject({ lostWorkers: 0 });
  });
});

it('a timed-out task that loops over readFile and bcrypt ends between two calls', async () => {
  const { stdout } = await runProgram(process.execPath, [fileURLToPath(new URL('./stop-loop.mjs', import.meta.url))]);
  expect(JSON.parse(stdout)).toEqual({ errors: Array(5).fill('TaskTimeoutError'), exits: 5 });
});

it.each(FOR_PROCESSES)('during a native call to %s, a worker process can be terminated', async (addon) => {
  const expected = { error: 'TaskTimeoutError', next: 'answers', lostWorkers: 1 };
  expect(await stopWorker(addon, 'time-out', 'process')).toMatchObject(expected);
});
