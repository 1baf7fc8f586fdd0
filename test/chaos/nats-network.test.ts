import { expect, onTestFinished, test } from 'vitest';
import { runProgram } from '../support/launch.mjs';
import { openNetwork } from './nats/network.mjs';

test('a partitioned machine does not respond, not even to refuse a connection', async () => {
  const { machines, close } = await openNetwork(['here', 'there']);
  onTestFinished(async () => void (await close()));
  const { here, there } = machines;
  const tryToConnect = (seconds: number) => {
    const [command, ...args] = [
      ...here.prefix,
      'timeout',
      `${seconds}`,
      'bash',
      '-c',
      `: </dev/tcp/${there.address}/1`,
    ];
    return runProgram(command, args).catch(({ exitCode }) => (exitCode === 124 ? 'silence' : 'refused'));
  };

  expect(await tryToConnect(60)).toBe('refused');
  await there.cut();
  expect(await tryToConnect(1)).toBe('silence');
  await there.heal();
  expect(await tryToConnect(60)).toBe('refused');
});
