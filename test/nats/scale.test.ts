import { expect, test } from 'vitest';
import { start } from '../support/programs.js';

test('the simulation of docs/addons/scale.md runs to its end', async () => {
  const { code, stdout } = await start('node', ['bench/index.mjs', 'scale', '--hosts', '3', '--workers', '2']).ended;
  expect(stdout).toContain('every result came once');
  expect(code).toBe(0);
});
