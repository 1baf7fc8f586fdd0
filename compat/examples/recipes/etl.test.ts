import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { itOnPosix } from '../../../test/support/posix.js';
import { ROOT, start, temporaryFolder } from '../../../test/support/programs.js';

const RECIPES = 'docs/assets/snippets/recipes';
const EARLIER_OUTPUT = 'from an earlier run\n';

function fileWith(content: string | Buffer, name = 'orders.ndjson'): string {
  const path = join(temporaryFolder(), name);
  writeFileSync(path, content);
  return path;
}

async function runJob(job: string, inputPath: string, piped = '') {
  const outputPath = fileWith(EARLIER_OUTPUT, 'clean.ndjson');
  const args = [join('build', RECIPES, job), inputPath, outputPath];
  const ending = await start('node', args, ROOT, {}, { stdin: 'pipe', input: piped }).ended;
  return { ...ending, written: readFileSync(outputPath, 'utf8') };
}

/** The same job as a plain loop, which shares no code with the recipe. */
function runLoop(text: string) {
  const lines = text === '' ? [] : text.replace(/\n$/, '').split('\n');
  const orders: string[] = [];
  let skipped = '';
  for (const [index, line] of lines.entries()) {
    try {
      const { id, email, cents } = JSON.parse(line);
      if (!Number.isInteger(cents)) throw new TypeError('cents must be an integer');
      const customer = createHash('sha256').update(email).digest('hex').slice(0, 16);
      orders.push(`${JSON.stringify({ id, customer, total: cents / 100 })}\n`);
    } catch (error) {
      skipped += `skipped line ${index + 1}: ${error}\n`;
    }
  }
  return { code: 0, stdout: `${skipped}loaded ${orders.length} orders\n`, stderr: '', written: orders.join('') };
}

const order = (id: number, email = 'ada@example.com'): string => JSON.stringify({ id, email, cents: id });

/** Has more chunks than the queue holds. Every 2,000th line is invalid, including the first and the last. */
const LARGE = Array.from({ length: 6_001 }, (_, id) => (id % 2_000 === 0 ? '{}' : order(id, 'é'.repeat(500)))).join(
  '\n',
);

describe.each(['etl.js', 'etl-ranges.js', 'etl-lines.js'])('%s', (job) => {
  test('prints what the recipe shows', async () => {
    const { stdout } = await runJob(job, join(RECIPES, 'orders.ndjson'));
    expect(readFileSync(join(ROOT, 'docs/recipes/etl.md'), 'utf8')).toContain(`\`\`\`text\n${stdout}\`\`\``);
  });

  test.each([
    ['CRLF', `${order(1)}\r\n{}\r\n${order(3)}\r\n`],
    ['no last line break', `${order(1)}\n${order(2)}`],
    ['an empty file', ''],
    ['a blank line', `${order(1)}\n\n${order(3)}\n`],
    ['a line longer than a chunk', `${order(1)}\n${order(2, 'x'.repeat(2_500_000))}\n{}\n${order(4)}\n`],
    // The two-byte characters start at odd offsets, so every read of an even size ends inside one.
    ["a character across a chunk's edge", `${order(1, 'é'.repeat(600_000))}\n${order(2)}\n`],
    ['other line separators within a record', '{"id":1,\r"email":"a\u2028b\u2029c","cents":1}\n'],
    ['invalid lines throughout a large file', LARGE],
  ])('matches a loop for %s', async (_, text) => {
    expect(await runJob(job, fileWith(text))).toEqual(runLoop(text));
  });

  test('keeps the earlier output if the input is missing', async () => {
    const ending = await runJob(job, join(temporaryFolder(), 'missing'));
    expect(ending).toMatchObject({ code: 1, stderr: expect.stringContaining('ENOENT'), written: EARLIER_OUTPUT });
  });
});

test('etl.js matches a loop for a pipe', async () => {
  expect(await runJob('etl.js', '-', LARGE)).toEqual(runLoop(LARGE));
});

test('etl.js matches a loop for a compressed file', async () => {
  expect(await runJob('etl.js', fileWith(gzipSync(LARGE), 'orders.gz'))).toEqual(runLoop(LARGE));
});

test('etl.js fails if a compressed file is incomplete', async () => {
  const ending = await runJob('etl.js', fileWith(gzipSync(order(1)).subarray(0, -10), 'orders.gz'));
  expect(ending).toMatchObject({ code: 1, stderr: expect.stringContaining('unexpected end of file') });
});

itOnPosix('etl-ranges.js refuses a pipe', async () => {
  const ending = await runJob('etl-ranges.js', '/dev/stdin', order(1));
  expect(ending).toMatchObject({ code: 1, stderr: expect.stringContaining('/dev/stdin is not a regular file') });
});
