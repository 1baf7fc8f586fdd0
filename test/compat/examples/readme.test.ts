import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/programs.js';

const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');

test('the first example is the pipe', () => {
  expect(/<!-- file: (\S+) -->/.exec(readme)?.[1]).toBe('docs/snippets/readme/pipe.ts');
});
