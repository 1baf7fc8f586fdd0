// Whether an add-on is loaded depends on the whole process, so each test runs in one of its own. A thread that does not
// exit by itself is terminated after 30 s, and then runs no listener for `exit`.
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { runProgram } from '../support/launch.mjs';

const PROGRAM = fileURLToPath(new URL('../fixtures/workers/cancel-endless-loop.mjs', import.meta.url));

async function cancel(loop: string, { excludeNetwork = false, flags = [] as string[] } = {}): Promise<unknown> {
  const { stdout } = await runProgram(process.execPath, [...flags, PROGRAM, loop, String(excludeNetwork)]);
  return JSON.parse(stdout);
}

it.each([
  ['readFile', 'reads'],
  ['calls that overlap', 'overlapping'],
  ['callbacks', 'callbacks'],
  ['readFile and an add-on', 'add-on'],
])('the thread of a cancelled task exits from a loop over %s', async (_, loop) => {
  expect(await cancel(loop)).toMatchObject({ hasExited: true });
});

it('the thread also exits under the permission model', async () => {
  const flags = ['--permission', '--allow-fs-read=*', '--allow-worker'];
  expect(await cancel('callbacks', { flags })).toMatchObject({ hasExited: true });
});

it.each([false, true])('excludeNetwork of process.report stays %s', async (excludeNetwork) => {
  expect(await cancel('callbacks', { excludeNetwork })).toEqual({
    hasExited: true,
    excludeNetwork: { inWorker: excludeNetwork, inMain: false },
  });
});
