import { execFileSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { open as openFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as after } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { closed, open } from '../../support/pools.js';
import { temporaryFolder } from '../../support/programs.js';

expectNothingLeftBehind();

it('startTimeout is extended while the libuv thread pool, which loads the worker files, is saturated', async () => {
  // Each reader of a named pipe holds a thread until there is a writer.
  const pipe = join(temporaryFolder(), 'pipe');
  execFileSync('mkfifo', [pipe]);
  const readers = Array.from({ length: 32 }, () => openFile(pipe, 'r'));
  const startTimeout = 1_500;
  const pool = open({ size: 1, startTimeout });
  const result = pool.run({ do: 'echo', value: 1 });
  const early = await Promise.race([result.catch((error: unknown) => error), after(2 * startTimeout, 'waits')]);
  const writer = openSync(pipe, 'r+');
  for (const reader of await Promise.all(readers)) await reader.close();
  closeSync(writer);

  expect(early).toBe('waits');
  expect(await result).toBe(1);
  expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
});
