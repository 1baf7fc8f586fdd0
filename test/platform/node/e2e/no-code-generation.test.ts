import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { fixture } from '../../../support/pools.js';
import { start } from '../../../support/programs.js';

it('runs in a process that may not generate code from strings', async () => {
  const file = fileURLToPath(fixture('records.mjs'));
  const { ended } = start('node', ['--disallow-code-generation-from-strings', file]);
  expect(await ended).toEqual({ code: 0, stdout: '42\n', stderr: '' });
});
