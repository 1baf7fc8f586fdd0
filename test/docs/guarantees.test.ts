// The command with which a reader checks the guarantees. The release tests run it with more seeds and tasks.
import { expect, test } from 'vitest';
import { start } from '../support/programs.js';
import { read } from './pages.js';

test('the chaos run of the guarantees finds no violation', async () => {
  expect(read('docs/guarantees.md')).toContain('npm run chaos -- --seed 1');
  expect(await start('node', ['test/chaos/index.mjs', '--seed', '1', '--tasks', '200']).ended).toMatchObject({
    code: 0,
  });
});
