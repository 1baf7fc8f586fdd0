import type { Pool } from 'rearguard';
import { natsPool, serveWorkers } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import type { Solve } from 'rearguard/worker';
import { count, lastValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fleet, type Job, jobs, pass, settled } from './fleet.js';

const retry = { attempts: 3 };
const work = ({ name }: Job): Promise<string> => new Promise((resolve) => setTimeout(resolve, 20, name));
const broken = (): never => {
  throw new Error('the share is not mounted');
};
const countOf = async (pool: Pool<Job, unknown>, length: number, options = {}): Promise<unknown> =>
  (await settled(lastValueFrom(pool.solve(jobs('a', length), { retry, ...options }).pipe(count()))))[0];

function warnings(): string[] {
  const all: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((warning) => {
    if (String(warning).includes('seems sick')) all.push(String(warning));
  });
  onTestFinished(() => spy.mockRestore());
  return all;
}

it('a sick host fails no task, is set aside, and is tried again later', async () => {
  const { host, open } = fleet();
  const warned = warnings();
  const solve = vi.fn<Solve<Job, unknown>>(broken);
  host('sick', 2, [], inlineWorker(solve));
  host('sound', 2, [], inlineWorker(work));
  const pool = open();
  expect(await countOf(pool, 40)).toBe(40);
  expect(warned).toContainEqual(expect.stringMatching(/host sick is set aside for 10 s.*not mounted/));
  solve.mockClear().mockImplementation(work);
  expect(await countOf(pool, 8)).toBe(8);
  expect(solve).not.toHaveBeenCalled();
  await pass(11_000);
  expect(await countOf(pool, 8)).toBe(8);
  expect(solve).toHaveBeenCalled();
});

it('a sick host fails no task of a stored run', async () => {
  const { host, where } = fleet();
  const warned = warnings();
  host('sick', 1, [], inlineWorker(broken));
  host('sound', 3, [], inlineWorker(work));
  const run = natsPool({ ...where, scheduler: jobs('a', 40), retry });
  expect(await settled(lastValueFrom(run.pipe(count())))).toEqual([40]);
  expect(warned).toEqual([expect.stringContaining('host sick is set aside')]);
});

it('a host that is set aside gets tasks as soon as it is the last one', async () => {
  const { host, open, where } = fleet();
  const warned = warnings();
  const solve = vi.fn<Solve<Job, unknown>>(broken);
  host('sick', 1, [], inlineWorker(solve));
  const sound = serveWorkers({ ...where, host: 'sound', size: 1, worker: inlineWorker(work) });
  const pool = open();
  await countOf(pool, 20);
  expect(warned).toEqual([expect.stringContaining('host sick is set aside')]);
  solve.mockImplementation(work);
  await settled(sound.close());
  expect(await countOf(pool, 2)).toBe(2);
  expect(Date.now()).toBeLessThan(5_000);
});

it('the only host with a label is not set aside', async () => {
  const { host, open } = fleet();
  const warned = warnings();
  host('sick', 1, ['gpu'], inlineWorker(broken));
  host('sound', 1, [], inlineWorker(work));
  expect(await countOf(open(), 20)).toBe(20);
  expect(warned).toEqual([expect.stringContaining('worker 1 on sick is replaced')]);
});

it.each([1, 3])('a sick worker of a host fails no task and is replaced, with concurrency %i', async (concurrency) => {
  const { open, where } = fleet();
  const warned = warnings();
  const setup = vi.fn();
  const worker = inlineWorker((job: Job, { workerId }) => (workerId === 1 ? broken() : work(job)), { setup });
  const host = serveWorkers({ ...where, host: 'one', size: 4, concurrency, worker });
  const pool = open();
  // One at a time, so that the sick worker is free for every slot.
  for (let call = 0; call < 20; call++) expect(await settled(pool.run({ name: 'a' }, { retry }))).toEqual(['a']);
  expect(await countOf(pool, 40)).toBe(40);
  expect(setup).toHaveBeenCalledTimes(5);
  expect(warned).toEqual([expect.stringContaining('worker 1 on one is replaced')]);
  await settled(host.close());
});

it('an error in onErrors of a host fails only its task', async () => {
  const { open, where } = fleet();
  const spoiled = new Set<number>();
  const worker = inlineWorker(async (job: Job, { workerId }) => {
    await work(job);
    if (job.name === 'a5') spoiled.add(workerId);
    if (spoiled.has(workerId)) throw new RangeError('out of bounds');
  });
  const host = serveWorkers({ ...where, size: 1, concurrency: 3, worker, recycle: { onErrors: ['RangeError'] } });
  const deadLetters = { next: vi.fn() };
  expect(await countOf(open({ batch: 4 }), 30, { retry: undefined, deadLetters })).toBe(29);
  expect(deadLetters.next.mock.calls).toMatchObject([[{ task: { name: 'a5' } }]]);
  await settled(host.close());
});
