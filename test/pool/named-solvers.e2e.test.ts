import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { runCommand } from '../support/command.js';
import { fixture } from '../support/pools.js';

const named = fixture('pool/named.worker.mjs');

it.each([
  ['--solver negate', named, { code: 0, stdout: '-1\n-2\n-3\n' }],
  ['--solver negated', named, { code: 2, stderr: expect.stringContaining('did you mean "negate"?') }],
])('rearguard run %s', async (flags, worker, expected) => {
  const args = ['run', fileURLToPath(worker), '--size', '1', '--ordered', ...flags.split(' ')];
  expect(await runCommand(args, '1\n2\n3\n')).toMatchObject(expected);
});
