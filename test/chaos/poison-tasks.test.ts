import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readJournal } from 'rearguard/journal';
import { it } from 'vitest';

const JOB = fileURLToPath(new URL('../fixtures/poison-job.mjs', import.meta.url));
/** A job restarts many times, and the pauses before a suspected task grow with the load on the machine. */
const TIMEOUT_MS = 480_000;

/** Restarts a job until it succeeds. `kills` lists the delays in ms after which the first runs are killed. */
async function finish(job: object, kills: readonly number[] = []) {
  const home = mkdtempSync(join(tmpdir(), 'poison-'));
  const path = join(home, 'job.journal');
  try {
    for (let starts = 0; ; starts++) {
      if (starts === 40) throw new Error('the job does not finish');
      const child = spawn(process.execPath, [JOB, JSON.stringify({ path, ...job })]);
      const killMs = kills[starts];
      if (killMs !== undefined) child.stdout.once('data', () => setTimeout(() => child.kill('SIGKILL'), killMs));
      const [code] = await once(child, 'close');
      if (code === 0) break;
    }
    const failed: unknown[] = [];
    for await (const { status, number } of readJournal(path)) if (status === 'failed') failed.push(number);
    const { done } = await readJournal(path).summary();
    return { failed: failed.sort(), done };
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

const kills = { kills: true };

it.concurrent.for<[string, object, object]>([
  ['among batches of tiny tasks', { size: 2 }, { 1500: kills }],
  ['three of them, ordered', { size: 3, ordered: true }, { 300: kills, 301: kills, 900: kills }],
  ['two of them, although failed tasks are retried', { size: 1, retryFailed: true }, { 5: kills, 7: kills }],
  [
    'after a while, on the main thread',
    { size: 4, concurrencyPerWorker: 8, isInline: true },
    { 40: { ...kills, blocksMs: 100 } },
  ],
])('tasks that kill the process fail, and no others: %s', { timeout: TIMEOUT_MS }, async (given, { expect }) => {
  const [, options, special] = given;
  const failed = Object.keys(special).map(Number);
  expect(await finish({ count: 2_000, special, ...options })).toEqual({ failed, done: 2_000 - failed.length });
});

it.concurrent.for([
  ['in a thread', false],
  ['on the main thread', true],
] as const)(
  'a long task is not blamed for external kills: %s',
  { timeout: TIMEOUT_MS },
  async ([, isInline], { expect }) => {
    const job = { count: 3, size: 1, isInline, special: { 1: { blocksMs: 5_000 } } };
    expect(await finish(job, Array(7).fill(3_500))).toEqual({ failed: [], done: 3 });
  },
);
