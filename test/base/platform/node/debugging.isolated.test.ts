import { once } from 'node:events';
import inspector from 'node:inspector';
import { type AddressInfo, connect, createServer } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { debugging, hasClient, takeDebugPort } from '../../../../src/base/platform/node/debugging.js';
import { toFlags } from '../../../../src/base/platform/node/flags.js';
import { read } from '../../../fixtures/shared-cells.mjs';
import { gate } from '../../../support/gate.js';
import { closed, open } from '../../../support/pools.js';
import { holdTimeLimitsWhile } from '../../../support/time-limits.js';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function take(execArgv: string[] = [], NODE_OPTIONS?: string): ReturnType<typeof takeDebugPort> {
  const taken = takeDebugPort({ flags: toFlags(execArgv), env: { NODE_OPTIONS } });
  onTestFinished(() => taken?.release());
  return taken;
}

describe('the inspector port of a worker process', () => {
  it.each([
    ['--inspect', [], 9230],
    ['--inspect-brk=0.0.0.0', [], 9230],
    ['--inspect-wait=[::1]:7000', [], 7001],
    ['--inspect --inspect-port 7000', [], 7001],
    ['--inspect=0', [], 0],
    ['--inspect=65535', [], 0],
    ['--inspect', ['--inspect=7000'], 7000],
    ['', ['--inspect'], 9229],
    ['--inspect-port=7000 --inspect-publish-uid=http', [], undefined],
  ])('under "%s" with the execArgv %j is %s', (own, execArgv, port) => {
    vi.stubEnv('NODE_OPTIONS', own);
    expect(take(execArgv)?.port).toBe(port);
  });

  it('is chosen by the system under VS Code, which opens the program without a flag', () => {
    const environment = { flags: [], env: { VSCODE_INSPECTOR_OPTIONS: '{}' } };
    expect(takeDebugPort(environment)).toBeUndefined();
    vi.spyOn(inspector, 'url').mockReturnValue('ws://127.0.0.1:40000/');
    const taken = takeDebugPort(environment);
    taken?.release();
    expect(taken).toMatchObject({ port: 0, waits: false });
  });

  it('is the lowest that no other worker has', () => {
    const next = (): ReturnType<typeof take> => take([], '--inspect=7000');
    const [first, second] = [next(), next()];
    first?.release();
    expect([first, second, next(), next()].map((taken) => taken?.port)).toEqual([7000, 7001, 7000, 7002]);
  });
});

it('keeps timeouts enabled and does not warn without a debugger', () => {
  const warn = vi.spyOn(process, 'emitWarning');
  expect(debugging.tryExtend('timeout')).toBe(false);
  debugging.warnOfForce();
  expect(warn).not.toHaveBeenCalled();
});

/** Simulates the inspector port. Returns a function that attaches a client. */
async function openPort(): Promise<() => Promise<unknown>> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  vi.spyOn(inspector, 'url').mockReturnValue(`ws://127.0.0.1:${port}/`);
  return () => {
    const client = connect(port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    return once(server, 'connection');
  };
}

it('keeps timeouts enabled on Linux until a debugger is attached', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  const attach = await openPort();
  expect(debugging.tryExtend('startTimeout')).toBe(process.platform !== 'linux');
  await attach();
  expect([debugging.tryExtend('startTimeout'), hasClient(process.pid, 0)]).toEqual([true, true]);
});

it('keeps timeouts enabled in production, and mentions the debugger as a possible cause', async () => {
  vi.stubEnv('NODE_ENV', 'production');
  await (await openPort())();
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  // Otherwise, a slow worker would be terminated for not starting the task.
  const started = gate();
  holdTimeLimitsWhile(() => read(started.cells, 1) === 0);
  const pool = open({ size: 1, gracePeriod: 0 });
  await expect(pool.run({ do: 'spin', gate: started.cells }, { timeout: 20 })).rejects.toMatchObject({
    name: 'TaskTimeoutError',
  });
  await closed(pool);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringMatching(/exceeded its timeout, perhaps .* breakpoint.* a failure, because NODE_ENV is production/),
    expect.stringContaining('paused at a breakpoint. The pool has terminated it'),
  ]);
});
