import { fileURLToPath } from 'node:url';
import { OptionError, RearguardError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { gate } from '../support/gate.js';
import { closed, fixture, open, until } from '../support/mission.js';
import { start } from '../support/programs.js';

expectNothingLeftBehind();

interface Profile {
  readonly nodes: readonly { readonly callFrame: { readonly functionName: string } }[];
}

const functionsIn = (profile: string): string[] =>
  (JSON.parse(profile) as Profile).nodes.map(({ callFrame }) => callFrame.functionName);

it('records the worker that has a task, even if that never returns to the event loop', async () => {
  const pool = open();
  const held = gate();
  const task = pool.run({ do: 'spinAtGate', gate: held.cells });
  expect(functionsIn(await pool.profile({ ms: 50 }))).toContain('spinAtGate');
  held.open();
  await task;
  await closed(pool);
});

it('records the worker that is asked for', async () => {
  const pool = open();
  const held = gate();
  const task = pool.run({ do: 'spinAtGate', gate: held.cells });
  const states = ['busy', 'idle'];
  const { workers } = await until(pool.status$, (now) =>
    states.every((state) => now.workers.some((worker) => worker.state === state)),
  );
  const idle = workers.find(({ state }) => state === 'idle');
  expect(functionsIn(await pool.profile({ ms: 50, worker: idle?.id }))).not.toContain('spinAtGate');
  held.open();
  await task;
  await closed(pool);
});

it('keeps the process alive while it records an idle worker', async () => {
  const { ended } = start('node', [fileURLToPath(fixture('profile-idle.mjs'))]);
  expect(await ended).toEqual({ code: 0, stdout: 'string\n', stderr: '' });
});

it('rejects if the worker ends before', async () => {
  const pool = open({ size: 1 });
  const recording = pool.profile({ ms: 60_000 });
  const outcome = expect(recording).rejects.toThrow('the worker ended before its profile was complete');
  await pool.run({ do: 'echo', value: 1 });
  await pool.terminate();
  await outcome;
});

it('refuses options that cannot be', async () => {
  const pool = open({ size: 1 });
  await expect(pool.profile({ ms: 0 })).rejects.toThrow(OptionError);
  await expect(pool.profile({ worker: 9 })).rejects.toThrow('worker must be the id of a worker, one of 1: got 9');
  await closed(pool);
  await expect(pool.profile()).rejects.toThrow(RearguardError);
});
