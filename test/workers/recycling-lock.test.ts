import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool, type Pool } from 'rearguard';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Recycle } from '../../src/options/types.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { expectEnd, type TestTask, typedFixture } from '../support/pools.js';

expectNothingLeftBehind();

let folder: string;
let warnings: string[];
const observed = (warning: Error): void => void (warning.name === 'RearguardWarning' && warnings.push(warning.message));

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lock-'));
  warnings = [];
  process.on('warning', observed);
});
afterEach(() => {
  process.off('warning', observed);
  rmSync(folder, { recursive: true });
});

const locked = (recycle: Recycle): Pool<TestTask, unknown> =>
  createPool(typedFixture<TestTask, unknown>('lock.worker.mjs'), {
    size: 1,
    recycle,
    workerData: join(folder, 'lock'),
  });

const action: TestTask = { do: 'nothing' };

it('recycling ends the old worker before the new one is started, so its lock is free', async () => {
  const pool = locked({ maxTasks: 2 });
  const workers = await Promise.all(Array.from({ length: 8 }, () => pool.run(action)));
  expect(workers).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
  await pool.close();
  expect(await expectEnd(pool)).toMatchObject({ done: 8, lostWorkers: 0 });
  expect(warnings).toEqual([]);
});
