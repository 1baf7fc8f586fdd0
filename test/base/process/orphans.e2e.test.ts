import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { read, waitWhile } from '../../fixtures/shared-cells.mjs';
import { gate, sharedCells } from '../../support/gate.js';
import { fixture, type TestTask } from '../../support/pools.js';

/** The processes that a process has started and that still run. */
function childrenOf(pid: number): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((name) => {
      try {
        const [, state, parent] = /\) (\S) (\d+)/.exec(readFileSync(`/proc/${name}/stat`, 'utf8')) ?? [];
        return Number(parent) === pid && state !== 'Z';
      } catch {
        return false;
      }
    })
    .map(Number);
}

const isAlive = (pid: number): boolean => {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
};

/** Kills the process of a pool once `ready`, and resolves when all its workers are gone. */
async function killPool(
  setup: object,
  ready: (pid: number) => Promise<void>,
  program = 'killed-pool.mjs',
): Promise<number[]> {
  const pool = spawn(process.execPath, [fileURLToPath(fixture(program)), JSON.stringify(setup)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const pid = pool.pid as number;
  await once(pool.stdout, 'data');
  await ready(pid);
  const workers = childrenOf(pid);
  pool.kill('SIGKILL');
  while (workers.some(isAlive)) await setTimeout(20);
  return workers;
}

// `/proc` shows what is left.
describe.runIf(process.platform === 'linux')('when the process of a pool is killed, its worker processes end', () => {
  it('whether they wait, work, or are in a loop that never ends', async () => {
    const arrived = gate();
    const tasks = ['never', 'spinUntilAborted', 'spin'].map((name): TestTask => ({ do: name, gate: arrived.cells }));
    const workers = await killPool({ worker: 'any.worker.mjs', tasks }, () => arrived.arrived(3));
    expect(workers).toHaveLength(3);
  });

  it('after running teardown if they are idle or cancel cooperatively', async () => {
    const arrived = gate();
    const log = sharedCells(2);
    const tasks = [{ do: 'untilAborted', gate: arrived.cells }];
    const workers = await killPool({ worker: 'any.worker.mjs', tasks, log }, () => arrived.arrived(1));
    expect(workers).toHaveLength(1);
    expect(read(log, 1)).toBe(1);
  });
});

describe.runIf(process.platform === 'linux')('when the parent is killed, the process of fromProcess ends', () => {
  it.each([
    ['after the finally block of its scheduler', 'slowly', 1],
    ['even in a loop that never ends', 'stuck', 0],
  ])('%s', async (_, kind, released) => {
    const log = sharedCells(2);
    expect(await killPool({ kind, log }, () => waitWhile(log, 0, 0), 'scheduler/killed-run.mjs')).toHaveLength(1);
    expect(read(log, 1)).toBe(released);
  });
});
