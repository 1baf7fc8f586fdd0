// Tests the threads and processes that a worker process starts, and the signals that it receives.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { createPool } from 'rearguard';
import { expect, it } from 'vitest';
import { gate, sharedCells } from '../../support/gate.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, fixture, open, typedFixture, until } from '../../support/pools.js';
import { solveOn } from '../../support/solve-on.js';

expectNothingLeftBehind();

it('can start its own threads, worker processes and subprocesses', async () => {
  const pool = createPool(
    typedFixture<{ do: string; [detail: string]: unknown }, unknown>('spawns-children.worker.mjs'),
    {
      size: 1,
      isolation: 'process',
    },
  );
  for (const isolation of ['thread', 'thread', 'process', 'process'])
    expect(await pool.run({ do: 'pool', isolation, value: 21 })).toBe(42);
  expect(await pool.run({ do: 'fork' })).toBe(0);
  await pool.close();
});

it('finishes its tasks when a signal reaches all processes of the terminal', async () => {
  const file = fileURLToPath(fixture('drains-processes.mjs'));
  const { folder } = sharedCells(2) as { folder: string };
  const program = spawn(process.execPath, [file, folder], { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  program.stdout.setEncoding('utf8');
  let printed = '';
  program.stdout.on('data', (text: string) => {
    if (printed === '') process.kill(-(program.pid as number), 'SIGINT');
    printed += text;
  });
  expect(await once(program, 'close')).toEqual([130, null]);
  expect(printed).toBe('begun\ndone\n');
});

it('is terminated if it ignores the cancellation of one of many tiny tasks, and the next task runs', async () => {
  const looping = gate();
  const pool = open({ size: 1, stopTimeout: 100 });
  await all(solveOn(pool, echoes(1_000)));
  const tasks = [...echoes(500), { do: 'spin', gate: looping.cells }, ...echoes(500)];
  const stream = solveOn(pool, tasks).subscribe();
  await looping.arrived(1);
  stream.unsubscribe();
  expect(await pool.run({ do: 'echo', value: 'next' })).toBe('next');
  expect(await closed(pool)).toMatchObject({ lostWorkers: 1 });
});

it('sees in a loop that one of many tiny tasks was cancelled', async () => {
  const looping = gate();
  const pool = open({ size: 1 });
  await all(solveOn(pool, echoes(1_000)));
  const tasks = [...echoes(500), { do: 'spinUntilAborted', gate: looping.cells }, ...echoes(500)];
  const stream = solveOn(pool, tasks).subscribe();
  await looping.arrived(1);
  stream.unsubscribe();
  await until(pool.status$, ({ inFlight }) => inFlight === 0);
  expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
});
