import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { launch, runProgram } from './launch.mjs';
import { fixture } from './pools.js';
import { startWithIpc } from './programs.js';
import { waitUntil } from './wait-for.js';

/** Returns the process state as `ps` reports it: `S` is sleeping, `T` is stopped. */
const stateOf = (pid: number): string | undefined =>
  execFileSync('ps', ['-o', 'stat=', '-p', `${pid}`], { encoding: 'utf8' })[0];

describe('a test subprocess', () => {
  const file = fixture('nats/child.mjs');

  it('receives arguments and environment variables, and exchanges messages', async () => {
    const { child, message } = startWithIpc(file, ['a', 'b'], { WORD: 'word' });
    expect(await message(() => true)).toEqual({ args: ['a', 'b'], word: 'word' });
    child.send({ n: 1 });
    expect(await message((sent: { observed?: unknown }) => 'observed' in sent)).toEqual({
      observed: { n: 1 },
    });
  });

  it('can be suspended, resumed and killed', async () => {
    const { child, message, kill } = startWithIpc(file);
    await message(() => true);
    child.kill('SIGSTOP');
    await waitUntil(() => stateOf(child.pid as number) === 'T');
    child.send('late');
    child.kill('SIGCONT');
    await message((sent: { observed?: unknown }) => sent.observed === 'late');
    const { code } = await kill();
    expect({ code, signal: child.signalCode }).toEqual({ code: null, signal: 'SIGKILL' });
    await expect(message(() => false)).rejects.toThrow('ended with SIGKILL');
  });
});

it('a program without an environment gets that of the test, with its PATH', async () => {
  expect((await runProgram('node', ['--print', 'process.env.PATH'])).stdout).toBe(`${process.env.PATH}\n`);
});

it('a program gets only the given environment, keeps its last line break and adds no signal handler', async () => {
  const handlers = process.listenerCount('SIGTERM');
  const result = runProgram(process.execPath, ['--print', 'process.env.VITEST'], { env: {} });
  expect.soft(process.listenerCount('SIGTERM')).toBe(handlers);
  expect((await result).stdout).toBe('undefined\n');
});

it('a program that cannot start is an error', async () => {
  await expect(launch('/no/such', []).ended).rejects.toThrow('ENOENT');
});
