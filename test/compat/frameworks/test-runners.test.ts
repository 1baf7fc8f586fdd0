import { expect, test } from 'vitest';
import { start } from '../../support/programs.js';
import { prepareApp } from './app-copies.mjs';

test.each([
  ['jest', 'jest'],
  ['vitest', 'vitest run --pool threads'],
  ['vitest', 'vitest run --pool forks'],
])('a project of %s can test its workers: %s', async (app, command) => {
  const folder = prepareApp(app);
  const [program = '', ...args] = command.split(' ');
  const { code, stdout, stderr } = await start(`${folder}/node_modules/.bin/${program}`, args, folder, {
    NO_COLOR: '1',
  }).ended;
  const logged = `${stdout}${stderr}`;
  expect(code, logged).toBe(0);
  expect(logged).toMatch(/Tests:? +2 passed/);
});
