import { expect, test } from 'vitest';
import {
  CLAIMED,
  createSharedBuffer,
  MAX_REVOCATIONS,
  REVOCATIONS,
  RevocableTasks,
  type SharedMemory,
  TaskClaims,
  ThreadMemory,
} from '../../../src/protocol/leases.js';

function bothSides(): { link: RevocableTasks; worker: TaskClaims } {
  const shared = new ThreadMemory(createSharedBuffer() as SharedArrayBuffer);
  return { link: new RevocableTasks(shared), worker: new TaskClaims(shared) };
}

test('the last tasks are reclaimed first, across batches, and none that was started', () => {
  const { link, worker } = bothSides();
  link.add(0, 3);
  link.add(3, 2);
  expect(worker.claim(0)).toBe(true);
  expect(link.revoke(3)).toEqual([4, 3, 2]);
  expect(worker.claim(1)).toBe(true);
  expect(link.revoke(9)).toEqual([]);
  expect([worker.claim(2), worker.claim(3)]).toEqual([false, false]);
});

test('any number of batches can be reclaimed', () => {
  const { link, worker } = bothSides();
  for (let lease = 0; lease < 500; lease++) link.add(lease, 1);
  worker.claim(0);
  expect(link.revoke(Number.POSITIVE_INFINITY)).toHaveLength(499);
});

test('nothing more is reclaimed while the worker has not read the revocations that fill the ring', () => {
  const { link, worker } = bothSides();
  for (let first = 0; first < 3_000; first += 1_000) {
    link.add(first, 1_000);
    for (let count = 0; count < MAX_REVOCATIONS; count++) link.revoke(1);
    expect(link.revoke(1)).toEqual([]);
    const end = first + 1_000 - MAX_REVOCATIONS;
    expect([worker.claim(end - 1), worker.claim(end)]).toEqual([true, false]);
  }
});

/** The loads and stores that one side has made. */
type History = readonly (readonly [cell: number, value: number, isStore: boolean])[];

/** An extra cell for this test, which the link writes once for each batch that it sends. */
const SENT = -1;
const PAUSE = Symbol('pause');

/**
 * Replays one side from the start and allows one more memory access. The return value has a `result` if that side has
 * finished.
 */
function step<R>(side: (memory: SharedMemory) => R, own: History, other: History): { history: History; result?: R } {
  const history = [...own];
  let at = 0;
  const access = (cell: number, stored?: number): number => {
    if (at > own.length) throw PAUSE;
    const value = stored ?? other.findLast((each) => each[0] === cell && each[2])?.[1] ?? 0;
    history[at] ??= [cell, value | 0, stored !== undefined];
    return history[at++]?.[1] as number;
  };
  try {
    const result = side({ load: access, store: access } as unknown as SharedMemory);
    return history.length > own.length ? { history } : { history, result };
  } catch (thrown) {
    if (thrown !== PAUSE) throw thrown;
    return { history };
  }
}

/** A batch of `size` tasks is sent, and then each of the `counts` is reclaimed. */
const round = (size: number, ...counts: number[]) => ({ size, counts });

test.each([
  ['a whole batch is reclaimed', 0, [round(3, 3)]],
  ['a batch is reclaimed in two parts', 0, [round(3, 1, 1)]],
  ['one revocation spans two batches', 0, [round(2), round(2, 3)]],
  ['a batch follows one that was partly reclaimed', 0, [round(2, 1), round(1, 2)]],
  ['the lease numbers overflow a cell', 2 ** 31 - 2, [round(2), round(2, 3)]],
])(
  'in every interleaving of loads and stores, each task is either started or returned, once: %s',
  (_, start, script) => {
    let end = start;
    const batches = script.map(({ size, counts }) => {
      end += size;
      return { leases: Array.from({ length: size }, (_, at) => end - size + at), counts };
    });
    const link = (memory: SharedMemory) => {
      const revocable = new RevocableTasks(memory);
      const back = batches.flatMap(({ leases, counts }, at) => {
        memory.store(SENT, at + 1);
        revocable.add(leases[0] as number, leases.length);
        return counts.flatMap((count) => revocable.revoke(count));
      });
      return { revocable, back };
    };
    const worker = (memory: SharedMemory) => {
      const claims = new TaskClaims(memory);
      memory.store(CLAIMED, start);
      return batches.map(({ leases }, at) => {
        if (memory.load(SENT) <= at) throw PAUSE;
        const begun = leases.findIndex((lease) => !claims.claim(lease));
        return begun < 0 ? { begun: leases, named: [] } : { begun: leases.slice(0, begun), named: leases.slice(begun) };
      });
    };
    const seen = new Set<string>();
    let ends = 0;
    const explore = (ofLink: History, ofWorker: History): void => {
      if (seen.size === seen.add(`${ofLink}|${ofWorker}`).size) return;
      const [linked, worked] = [step(link, ofLink, ofWorker), step(worker, ofWorker, ofLink)];
      explore(linked.history, ofWorker);
      explore(ofLink, worked.history);
      if (!linked.result || !worked.result) return;
      const { revocable, back } = linked.result;
      const late = worked.result.flatMap(({ named }) => revocable.returned(named).leases);
      const all = [...worked.result.flatMap(({ begun }) => begun), ...back, ...late];
      expect(all.sort((a, b) => a - b)).toEqual(batches.flatMap(({ leases }) => leases));
      ends++;
    };
    explore([], [[CLAIMED, start | 0, true]]);
    expect(ends).toBeGreaterThan(0);
  },
);

test('a revocation that the worker encounters immediately indicates that more may follow', () => {
  const shared = new ThreadMemory(createSharedBuffer() as SharedArrayBuffer);
  const worker = new TaskClaims(shared);
  const link = new RevocableTasks({
    load: (cell) => shared.load(cell),
    store(cell, value) {
      shared.store(cell, value);
      if (cell === REVOCATIONS) worker.claim(1);
    },
  } as SharedMemory);
  link.add(0, 4);
  const revoked = link.revoke(3);
  expect([[...revoked], revoked.isPart]).toEqual([[3, 2], true]);
  expect(link.returned([1, 2, 3]).leases).toEqual([1]);
});
