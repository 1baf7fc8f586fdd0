import { pullFrom, type Scheduler, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, map, range } from 'rxjs';
import { expect, it } from 'vitest';

const worker = inlineWorker((task: number) => task);
const tasks = [1, 2, 3, 4, 5];

it.each<[string, number | undefined, Scheduler<number>]>([
  ['an array', 5, tasks],
  ['a Set', 5, new Set(tasks)],
  ['an array in pullFrom', 5, pullFrom(tasks, { onDropped() {} })],
  ['a pipeline', undefined, pullFrom(tasks).pipe(map(Number))],
  ['an iterator', undefined, tasks.values()],
])('the total of %s is %s before it has been read', async (_, total, scheduler) => {
  const pool$ = workerPool({ scheduler, worker, size: 1, queueCapacity: 1 });
  const completed = pool$.forEach(() => {});
  const status = await firstValueFrom(pool$.status$);
  await completed;
  expect(status.pulled).toBeLessThan(5);
  expect(status.total).toBe(total);
});

it.each([undefined, { onDropped() {} }])('a nested pullFrom keeps its options (outer: %o)', async (outer) => {
  const seen: number[] = [];
  const record = (task: number) => void seen.push(task);
  const inner$ = pullFrom(range(1, 5), { overflow: { strategy: 'drop-oldest', limit: 1 }, onDropped: record });
  await workerPool({ scheduler: pullFrom(inner$, outer), worker, size: 1 }).forEach(record);
  expect(seen).toEqual(tasks);
});

it.each<[unknown, string]>([
  ['buffer', 'overflow must be an object: got "buffer"'],
  [{ strategy: 'drop' }, 'overflow.strategy must be one of error, drop-newest, drop-oldest, buffer: got "drop"'],
  [{ bytes: 0 }, 'overflow.bytes must be'],
  [{ limit: -1 }, 'overflow.limit must be'],
  [{ limits: 1 }, 'did you mean "overflow.limit"?'],
])('pullFrom rejects the overflow option %j', (overflow, message) => {
  expect(() => pullFrom(tasks, { overflow } as never)).toThrow(message);
});

it.each(['overflow', 'onDropped'])('a pool that is given %s points to pullFrom', (option) => {
  expect(() => workerPool({ scheduler: tasks, worker, [option]: {} })).toThrow('use pullFrom(');
});
