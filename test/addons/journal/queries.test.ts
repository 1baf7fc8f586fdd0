import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { job, sql, type Task } from '../../support/journaled.js';

const read = (path: string): string => readFileSync(new URL(`../../../docs/${path}`, import.meta.url), 'utf8');

it('the queries in the guide work while the job runs', async () => {
  const queries = read('assets/snippets/guides/journal-queries.sql').split('\n\n');
  const solve = (task: Task) => (task === 'bad' ? Promise.reject(new TypeError('no')) : { hash: String(task)[0] });
  const { run, path } = job({ scheduler: ['bad', 'a1', 'a2', 'c'], id: String, solve });
  let answers: string[][] = [];
  await run({
    processResult() {
      answers = queries.map((query) => sql(path, query).map((row) => row.join(' ')));
    },
  });
  const timings = Array(4).fill(expect.stringMatching(/^\w+ [\d.]+$/));
  expect(answers).toEqual([['done 3', 'failed 1'], ['TypeError: no 1'], timings, ['a a1,a2']]);
});

it('the guide documents every column of an outcome', async () => {
  const { run, path } = job({ id: String });
  await run();
  const columns = sql(path, "SELECT name FROM pragma_table_info('outcomes')").flat();
  const [, schema = ''] = read('guides/checkpointing.md').split('### Schema');
  expect(columns).toContain('seq');
  expect(columns.filter((name) => !schema.includes(`\`${name}\``))).toEqual([]);
});
