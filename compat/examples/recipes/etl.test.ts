import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, runExample, temporaryFolder } from '../../../test/support/programs.js';

async function runJob(input: string) {
  const output = join(temporaryFolder(), 'clean.ndjson');
  const { code, stdout, stderr } = await runExample('docs/assets/snippets/recipes/etl.js', input, output);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  const lines = readFileSync(output, 'utf8').trimEnd().split('\n');
  return { stdout, ids: lines.map((line) => JSON.parse(line).id) };
}

test('skips an invalid record, and prints what the recipe shows', async () => {
  const { stdout, ids } = await runJob('docs/assets/snippets/recipes/orders.ndjson');
  expect(ids).toEqual([1, 3]);
  expect(readFileSync(join(ROOT, 'docs/recipes/etl.md'), 'utf8')).toContain(`\`\`\`text\n${stdout}\`\`\``);
});

test('preserves the order of an input that is larger than the queue', async () => {
  const input = join(temporaryFolder(), 'orders.ndjson');
  const ids = Array.from({ length: 5_001 }, (_, id) => id);
  writeFileSync(input, ids.map((id) => JSON.stringify({ id, email: 'ada@example.com', cents: 1 })).join('\n'));
  expect(await runJob(input)).toEqual({ stdout: 'loaded 5001 orders\n', ids });
});

test('splits records at line feeds only', async () => {
  const input = join(temporaryFolder(), 'orders.ndjson');
  writeFileSync(input, '{"id":1,\r"email":"ada@example.com","cents":1,"note":"a\u2028b\u2029c"}\r\n');
  expect(await runJob(input)).toEqual({ stdout: 'loaded 1 orders\n', ids: [1] });
});
