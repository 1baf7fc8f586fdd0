import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, runExample, start, temporaryFolder } from '../support/programs.js';

test('the status example logs summaries, and then the final count', async () => {
  const { code, stdout, stderr } = await runExample('examples/getting-started/status-log.ts');
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  // How many summaries are logged depends on the speed of the machine.
  expect(stdout).toMatch(/^(\w+, .*tasks.*\n)+200 tasks done\n$/);
});

test('the progress bar example ends with a summary on standard error', async () => {
  const { code, stdout, stderr } = await runExample('examples/getting-started/progress-bar.ts');
  expect({ code, stdout }).toEqual({ code: 0, stdout: '' });
  expect(stderr.trim().split('\n').at(-1)).toContain('200 tasks');
});

test('the progress example logs every result', async () => {
  const { code, stdout, stderr } = await runExample('examples/monitoring/progress.ts');
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  // The results arrive in any order, and a slow run also prints progress lines.
  expect(stdout.match(/^\d+ words$/gm)?.sort()).toEqual(['2 words', '3 words', '6 words']);
});

test('the report example writes an HTML report of every task', async () => {
  const folder = temporaryFolder();
  const example = start('node', [join(ROOT, 'examples/monitoring/report.ts')], folder);
  expect(await example.ended).toEqual({ code: 0, stdout: '', stderr: '' });

  expect(readFileSync(join(folder, 'run.html'), 'utf8')).toContain('"done":200');
});
