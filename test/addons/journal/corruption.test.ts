import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { JournalError, readJournal } from 'rearguard/journal';
import { expect, it } from 'vitest';
import { job, numbered, sql } from '../../support/journaled.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';

expectNothingLeftBehind();

function flipBit(path: string, find: (bytes: Buffer) => number): void {
  const bytes = readFileSync(path);
  const offset = find(bytes);
  bytes[offset] = bytes.readUInt8(offset) ^ 1;
  writeFileSync(path, bytes);
}

const fruit = { scheduler: ['apple', 'banana', 'cherry'], id: String };

it.each<[string, (path: string) => unknown]>([
  ['a flipped bit in the header', (path) => flipBit(path, () => 0)],
  ['a flipped bit in the type of a page', (path) => flipBit(path, () => 4096)],
  ['a flipped bit in the row count of a page', (path) => flipBit(path, () => 4100)],
  ['a flipped bit in a result', (path) => flipBit(path, (bytes) => bytes.indexOf('banana!'))],
  ['a flipped bit in an id', (path) => flipBit(path, (bytes) => bytes.indexOf('banana'))],
  ['a flipped bit in the index', (path) => flipBit(path, (bytes) => bytes.lastIndexOf('banana'))],
  ['a flipped bit in the job', (path) => flipBit(path, (bytes) => bytes.indexOf('a function'))],
  ['a flipped bit in the name of a column', (path) => flipBit(path, (bytes) => bytes.indexOf('status'))],
  ['an edited row', (path) => sql(path, "UPDATE outcomes SET status = 'failed' WHERE seq = 1")],
  ['a truncated file', (path) => truncateSync(path, 10_000)],
])('%s is reported before anything runs, and the file is left as it is', async (_, damage) => {
  const { run, path } = job(fruit);
  await run();
  damage(path);
  const before = readFileSync(path);
  const { error, ran, results } = await run({ scheduler: ['date'], journal: { replay: 'results' } });
  expect([error, ran, results, readFileSync(path).equals(before)]).toEqual([expect.any(JournalError), [], [], true]);
  expect(String(error)).toContain('is corrupt');
  await expect(readJournal(path).summary()).rejects.toThrow((error as Error).message);
});

it.each([
  ['an acknowledgement', "UPDATE meta SET value = json_set(value, '$.through', 9) WHERE key = 'delivery'"],
  ['a child task', "UPDATE child_tasks SET task = '5'"],
])('a change to %s is reported', async (_, statement) => {
  const { run, path } = job({ scheduler: numbered(1), solve: (task, { enqueue }) => task === 0 && void enqueue(4) });
  await run({ killAfter: 1 });
  sql(path, statement);
  expect(await run()).toMatchObject({ ran: [], error: { message: expect.stringContaining('is corrupt') } });
});

it('the error for a corrupt outcome contains the statement that repairs the job', async () => {
  const { run, path } = job(fruit);
  await run();
  flipBit(path, (bytes) => bytes.indexOf('cherry!'));
  sql(path, String(/DELETE .*/.exec(String((await run()).error))));
  expect(await run()).toMatchObject({ ran: ['cherry'], results: ['cherry!'], error: undefined });
});

it.each<[string, (log: Buffer, offset: number) => Buffer]>([
  ['missing', (log, offset) => log.subarray(0, offset)],
  ['zeros', (log, offset) => log.fill(0, offset)],
  ['partially written', (log, offset) => log.fill(0, offset, offset + 512)],
])('if the end of the log is %s after a power loss, only its tasks run again', async (_, damage) => {
  const { run, path } = job({ ...fruit, journal: { replay: 'results' } });
  await run({ killAfter: 3 });
  const log = readFileSync(`${path}-wal`);
  writeFileSync(`${path}-wal`, damage(log, log.indexOf('banana!')));
  expect(await run()).toMatchObject({ ran: ['banana', 'cherry'], results: ['apple!', 'banana!', 'cherry!'] });
});
