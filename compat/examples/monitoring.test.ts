import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, runExample, start, temporaryFolder } from '../../test/support/programs.js';

test('the progress example logs every result', async () => {
  const { code, stdout, stderr } = await runExample('docs/assets/snippets/guides/progress.js');
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  // The results arrive in any order, and a slow run also prints progress lines.
  expect(stdout.match(/^\d+ words$/gm)?.sort()).toEqual(['2 words', '3 words', '6 words']);
});

test('the report example writes an HTML report of every task', async () => {
  const folder = temporaryFolder();
  const example = start('node', [join(ROOT, 'build/docs/assets/snippets/guides/report.js')], folder);
  expect(await example.ended).toEqual({ code: 0, stdout: '', stderr: '' });

  expect(readFileSync(join(folder, 'run.html'), 'utf8')).toContain('"done":200');
});
