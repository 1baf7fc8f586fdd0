import { expect, test } from 'vitest';
import { runExample } from '../../support/programs.js';

test('batching.ts stores the valid rows, and exits with 1 because a row was rejected', async () => {
  expect(await runExample('examples/recipes/batching.ts')).toEqual({
    code: 1,
    stdout: 'row 142 was rejected: name must not be empty\n999 rows stored\n',
    stderr: '',
  });
});
