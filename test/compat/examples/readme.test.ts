import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/programs.js';

const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');

test.each(['pipe.ts', 'pool.ts'])('%s fits in fifteen lines', (file) => {
  const lines = readFileSync(join(ROOT, 'docs/snippets/readme', file), 'utf8')
    .trimEnd()
    .split('\n');
  expect(lines.length).toBeLessThanOrEqual(15);
});

test('the first example is the pipe', () => {
  expect(/<!-- file: (\S+) -->/.exec(readme)?.[1]).toBe('docs/snippets/readme/pipe.ts');
});

test('the README has at most 900 words', () => {
  expect(readme.split(/\s+/).length).toBeLessThanOrEqual(900);
});
