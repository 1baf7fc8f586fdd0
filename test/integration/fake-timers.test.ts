import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { fixture } from '../support/mission.js';
import { start } from '../support/programs.js';

it('answers of threads arrive although the timers were replaced before the import', async () => {
  const { ended } = start('node', ['--no-warnings', fileURLToPath(fixture('fake-timers.mjs'))]);
  expect(await ended).toEqual({ code: 0, stdout: '20\n', stderr: '' });
});
