import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate as turn } from 'node:timers/promises';
import { openPool, type Pool, type SolveOptions } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { expect, it, vi } from 'vitest';
import { folder } from '../support/journaled.js';

const warnOnce = vi.hoisted(() => vi.fn<(code: string, message: () => string) => void>());
vi.mock('../../src/platform/node/process-warnings.js', () => ({ warnOnce, warn: vi.fn() }));

type Consume = (pool: Pool<number, number>, options: SolveOptions<number, number>) => Promise<unknown>;

const TASKS = [...Array(40).keys()];
const file = () => new Writable({ objectMode: true, write: (_, __, done) => void setImmediate(done) });
async function* passOn(results: AsyncIterable<number>): AsyncGenerator<number> {
  for await (const result of results) yield result;
}
async function save(results: AsyncIterable<number>): Promise<void> {
  for await (const _ of results) await turn();
}

it.each<[string, number, Consume]>([
  ['solve in a pipeline', 1, (pool, options) => pipeline(pool.solve(TASKS, options), file())],
  ['Readable.from', 1, (pool, options) => pipeline(Readable.from(pool.solve(TASKS, options)), file())],
  ['a generator', 1, (pool, options) => pipeline(pool.iterate(TASKS, options), passOn, file())],
  ['iterate in a pipeline', 0, (pool, options) => pipeline(pool.iterate(TASKS, options), file())],
  ['transform', 0, (pool, options) => pipeline([Readable.from(TASKS), pool.transform(options), file()] as never)],
  ['a function at the end', 0, (pool, options) => pipeline(pool.solve(TASKS, options), save)],
  ['solve without a journal', 0, (pool) => pipeline(pool.solve(TASKS), file())],
])('%s gives %i warnings of a stream that the journal cannot see', async (_, count, consume) => {
  warnOnce.mockClear();
  const pool = openPool(inlineWorker((task: number) => task));
  await consume(pool, { id: String, journal: fileJournal(join(folder(), 'job.journal')) });
  await pool.close();
  expect(warnOnce.mock.calls.map(([code]) => code)).toEqual(Array(count).fill('REARGUARD_HIDDEN_STREAM'));
});
