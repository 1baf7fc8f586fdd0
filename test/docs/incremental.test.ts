// The first example of the guide on incremental jobs, run as the page tells its reader to.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../support/programs.js';
import { read } from './pages.js';

test('a second run skips all files, and a run after an edit counts only that file', async () => {
  const home = temporaryFolder();
  const write = (name: string, text: string) => writeFileSync(join(home, name), `${text}\n`);
  async function expectRunToPrint(...lines: string[]) {
    const stdout = `${lines.join('\n')}\n`;
    const { ended } = start('node', [join(ROOT, 'examples/journal/count-words.ts')], home);
    expect(await ended).toEqual({ code: 0, stdout, stderr: '' });
    expect(read('docs/guides/incremental.md')).toContain(`\`\`\`text\n${stdout}\`\`\``);
  }

  write('a.txt', 'one two');
  write('b.txt', 'one two three');
  await expectRunToPrint('a.txt: 2 words (counted)', 'b.txt: 3 words (counted)');
  await expectRunToPrint('a.txt: 2 words (skipped)', 'b.txt: 3 words (skipped)');

  write('b.txt', 'one two three four');
  await expectRunToPrint('a.txt: 2 words (skipped)', 'b.txt: 4 words (counted)');
});
