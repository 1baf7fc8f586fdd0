import { type Quorum, SourceError, workerPool } from 'rearguard';
import { expect, it } from 'vitest';
import { sharedCells, valuesOf } from '../../support/gate.js';
import { inlineSolver, runInline } from '../../support/inline-pool.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, anyWorker, latest, report, runPool, type TestTask } from '../../support/pools.js';

expectNothingLeftBehind();

const echoes = (count: number): TestTask[] => Array.from({ length: count }, (_, value) => ({ do: 'echo', value }));
const numbers = (count: number): number[] => [...Array(count).keys()];
const sorted = (values: unknown[]): number[] => (values as number[]).sort((a, b) => a - b);

it('runs several tasks at a time in a worker with concurrencyPerWorker', async () => {
  const tasks = Array.from({ length: 300 }, (_, value) => ({ do: value % 3 ? 'later' : 'echo', value }));
  const { results } = await runPool(tasks, { concurrencyPerWorker: 8 });
  expect(sorted(results)).toEqual(numbers(300));
});

it('completes only after child tasks of child tasks', async () => {
  const tree = (depth: number): TestTask => ({
    do: 'parent',
    value: depth,
    children: depth === 0 ? [] : [tree(depth - 1), tree(depth - 1)],
  });
  const { results, status } = await runInline([tree(7)]);
  expect(results).toHaveLength(2 ** 8 - 1);
  expect(status).toMatchObject({ pulled: 1, enqueued: 2 ** 8 - 2, done: 2 ** 8 - 1 });
});

it('runs setup and teardown once in every worker, teardown before it completes', async () => {
  const log = sharedCells(2);
  const { quorum } = await runPool(echoes(10), { size: 3, workerData: { log } });
  expect(valuesOf(log, 2)).toEqual([3, 3]);
  expect(quorum.members.map(({ id, state }) => `${id} ${state}`)).toEqual([
    'worker-1 stopped',
    'worker-2 stopped',
    'worker-3 stopped',
    'scheduler-1 stopped',
  ]);
});

it('goes through running, draining and stopped, and the quorum through idle to stopped', async () => {
  const pool$ = workerPool({ scheduler: echoes(20), worker: anyWorker, size: 2 });
  const phases: string[] = [];
  const quorums: Quorum[] = [];
  const watching = pool$.status$.subscribe(({ phase }) => phases.at(-1) === phase || phases.push(phase));
  watching.add(pool$.quorum$.subscribe((quorum) => quorums.push(quorum)));
  expect(latest(pool$.status$).phase).toBe('new');
  await all(pool$);
  watching.unsubscribe();
  expect(phases).toEqual(['new', 'running', 'draining', 'stopped']);
  const states = (id: string): string[] =>
    quorums
      .map(({ members }) => members.find((member) => member.id === id)?.state ?? '')
      .filter((state, i, all) => state && state !== all[i - 1]);
  expect(states('worker-1').slice(0, 2)).toEqual(['starting', 'idle']);
  expect(states('worker-1').slice(-3)).toEqual(['idle', 'stopping', 'stopped']);
  expect(states('scheduler-1')).toEqual(['busy', 'stopped']);
  const firstStop = quorums.findIndex(({ members }) => members.some(({ state }) => state === 'stopping'));
  expect(quorums[firstStop - 1]?.allIdle).toBe(true);
});

it('starts a new run after the end if the scheduler can start again', async () => {
  const pool$ = workerPool({ scheduler: echoes(5), worker: inlineSolver, size: 1 });
  expect(await all(pool$)).toHaveLength(5);
  expect(await all(pool$)).toHaveLength(5);
  expect(latest(pool$.status$)).toMatchObject({ pulled: 5, done: 5 });
});

it('rejects a second run of a scheduler that can be read only once', async () => {
  const pool$ = workerPool({ scheduler: echoes(5).values(), worker: inlineSolver, size: 1 });
  expect(await all(pool$)).toHaveLength(5);
  const { failure } = await report(pool$);
  expect(failure?.error).toBeInstanceOf(SourceError);
  expect((failure?.error as Error | undefined)?.message).toContain('read only once');
});

it('transfers the buffers listed by transfer and transferList', async () => {
  const buffer = new ArrayBuffer(200_000);
  const { results } = await runPool([{ do: 'byteLength', buffer }], {
    transferList: (task) => [task.buffer as ArrayBuffer],
  });
  expect(results).toEqual([200_000]);
  expect(buffer.byteLength).toBe(0);
  const { results: bytes } = await runPool([{ do: 'bytes', size: 64 }]);
  expect((bytes[0] as Uint8Array).byteLength).toBe(64);
});

it('awaits processResult one at a time and emits what it returns', async () => {
  let running = 0;
  const pool$ = workerPool({
    scheduler: echoes(40),
    worker: inlineSolver,
    size: 2,
    queueCapacity: 2,
    async processResult(value, task) {
      expect(++running).toBe(1);
      await new Promise(setImmediate);
      running--;
      return `${value}/${String(task.value)}`;
    },
  });
  const values = await all(pool$);
  expect(values.sort()).toEqual(
    numbers(40)
      .map((n) => `${n}/${n}`)
      .sort(),
  );
});
