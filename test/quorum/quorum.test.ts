import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Worker } from 'node:worker_threads';
import { pullFrom, type Quorum, workerPool } from 'rearguard';
import { filter, first, type Observable, take, tap } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Member, type MemberState, Members, quorumOf } from '../../src/quorum/quorum.js';
import { StateSubject } from '../../src/utils/state-subject.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, anyWorker, closed, echoes, open, until, workersIn } from '../support/pools.js';
import { outcomesOn } from '../support/solve-on.js';

describe('the quorum', () => {
  expectNothingLeftBehind();

  /** Collects what is published on a diagnostics channel during the test. */
  function published<M>(channel: string): M[] {
    const messages: M[] = [];
    const collect = (message: unknown): void => void messages.push(message as M);
    subscribe(channel, collect);
    onTestFinished(() => void unsubscribe(channel, collect));
    return messages;
  }

  const EXIT = { do: 'exit', code: 3 };
  const ONCE = { maxCrashes: 1 };
  const ENDS = [
    ['crashes', {}, EXIT],
    ['is recycled', { recycle: { maxTasks: 1 } }, { do: 'echo' }],
  ] as const;

  it('completes only after every thread has exited and observers were notified', async () => {
    const threads = published<{ worker: Worker }>('worker_threads');
    const stopped = published('rearguard:worker:stopped');
    // These threads continue for a while after the frame `stopped`.
    const workerData = { holdsThread: true };
    const pool$ = workerPool({ scheduler: echoes(4), worker: anyWorker, size: 2, workerData });
    let atTheEnd: unknown;
    const complete = (): void => {
      atTheEnd = { threadIds: threads.map(({ worker }) => worker.threadId), stopped: stopped.length };
    };
    await all(pool$.pipe(tap({ complete })));
    expect(atTheEnd).toEqual({ threadIds: [-1, -1], stopped: 2 });
  });

  it.each(ENDS)('never reports allStopped between a worker that %s and its replacement', async (_, options, task) => {
    const pool = open({ size: 1, ...options });
    const emitted = new Set<boolean>();
    pool.quorum$.subscribe(({ allStopped }) => emitted.add(allStopped));
    await all(outcomesOn(pool, [task], ONCE));
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').includes(2));
    expect([...emitted]).toEqual([false]);
    await closed(pool);
  });

  it.each(ENDS)(
    'starts no replacement for a worker that %s with the last task of a closing pool',
    async (_, options, task) => {
      const threads = published('worker_threads');
      const pool = open({ size: 1, ...options });
      await Promise.all([all(outcomesOn(pool, [task], ONCE)), closed(pool)]);
      expect(threads).toHaveLength(1);
    },
  );

  it('cancels a replacement that is due when the pool is closed', async () => {
    const threads = published('worker_threads');
    const pool = open({ size: 1 });
    const isDue = until(pool.quorum$, (quorum) => workersIn(quorum, 'starting').includes(2));
    await Promise.all([all(outcomesOn(pool, [EXIT], ONCE)), isDue.then(() => closed(pool))]);
    expect(threads).toHaveLength(1);
  });
});

describe('members', () => {
  function join(members: Members, kind: Member['kind'], id: number, state: MemberState) {
    const state$ = new StateSubject(state);
    members.add(kind, id, state$);
    return state$;
  }

  function collect<T>(source$: Observable<T>): T[] {
    const values: T[] = [];
    source$.subscribe((value) => values.push(value));
    return values;
  }

  it.each([
    ['starting', false, false],
    ['idle', true, false],
    ['busy', false, false],
    ['stopping', false, false],
    ['stopped', true, true],
    ['lost', true, true],
  ] as const)('with a %s member, allIdle is %s and allStopped is %s', (state, allIdle, allStopped) => {
    expect(quorumOf([{ id: 'worker-1', kind: 'worker', state }])).toMatchObject({ allIdle, allStopped });
  });

  it('emits once for each member that joins, changes or leaves', () => {
    const members = new Members();
    const quorums = collect(members.quorum$);
    const worker$ = join(members, 'worker', 1, 'starting');
    join(members, 'scheduler', 1, 'busy');
    worker$.next('idle');
    worker$.next('idle');
    worker$.complete();
    expect(quorums.map((quorum) => quorum.members.map(({ id, state }) => `${id} ${state}`))).toEqual([
      [],
      ['worker-1 starting'],
      ['worker-1 starting', 'scheduler-1 busy'],
      ['worker-1 idle', 'scheduler-1 busy'],
      ['scheduler-1 busy'],
    ]);
  });

  it('ends with the current state if an earlier subscriber changes it again', () => {
    const members = new Members();
    const worker$ = join(members, 'worker', 1, 'busy');
    members.quorum$.subscribe(({ allIdle }) => allIdle && worker$.next('stopping'));
    const quorums = collect(members.quorum$);
    worker$.next('idle');
    expect(quorums.at(-1)?.members).toMatchObject([{ state: 'stopping' }]);
  });

  it('subscribes to a scheduler once, however many others join and leave', () => {
    const members = new Members();
    const quorums = collect(members.quorum$);
    const state$ = new StateSubject<MemberState>('busy');
    const subscribeToState = vi.spyOn(state$, 'subscribe');
    members.add('scheduler', 0, state$);
    for (let id = 1; id <= 100; id++) join(members, 'scheduler', id, 'busy').complete();
    expect(subscribeToState).toHaveBeenCalledTimes(1);
    expect(quorums).toHaveLength(202);
  });

  describe.each(['joins', 'changes'])('if a subscriber causes a change when a scheduler %s', (event) => {
    it.each([
      ['stop', ['worker-1 idle', 'scheduler-1 stopped']],
      ['leave', ['worker-1 idle']],
      ['join', ['worker-1 idle', 'scheduler-1 idle', 'scheduler-2 busy']],
      ['work', ['worker-1 busy', 'scheduler-1 idle']],
    ] as const)('every subscriber ends with the current members: %s', (change, expected) => {
      const members = new Members();
      const worker$ = join(members, 'worker', 1, 'idle');
      const scheduler$ = new StateSubject<MemberState>(event === 'joins' ? 'idle' : 'busy');
      const changes = {
        stop: () => scheduler$.next('stopped'),
        leave: () => scheduler$.complete(),
        join: () => void join(members, 'scheduler', 2, 'busy'),
        work: () => worker$.next('busy'),
      };
      const earlier = collect(members.quorum$);
      members.quorum$.pipe(first((quorum) => quorum.members[1]?.state === 'idle')).subscribe(changes[change]);
      const later = collect(members.quorum$);
      members.add('scheduler', 1, scheduler$);
      if (event === 'changes') scheduler$.next('idle');
      for (const quorums of [earlier, later, collect(members.quorum$)])
        expect(quorums.at(-1)?.members.map(({ id, state }) => `${id} ${state}`)).toEqual(expected);
    });
  });
});

it.each(['early', 'late'])('completes only after a subscriber that came %s has seen all stopped', async (when) => {
  const pool$ = workerPool({ scheduler: echoes(4), worker: anyWorker, size: 2 });
  let latest: Quorum | undefined;
  let atTheEnd: string[] | undefined;
  const watch = () => pool$.quorum$.subscribe((quorum) => (latest = quorum));
  const isStopping = until(pool$.quorum$, (quorum) => workersIn(quorum, 'stopping').length > 0);
  const watching = when === 'early' ? watch() : isStopping.then(watch);
  const complete = (): void => {
    atTheEnd = latest?.allStopped ? latest.members.map(({ id, state }) => `${id} ${state}`) : undefined;
  };
  await Promise.all([all(pool$.pipe(tap({ complete }))), watching]);
  expect(atTheEnd).toEqual(['worker-1 stopped', 'worker-2 stopped', 'scheduler-1 stopped']);
});

it('does not close while a member of the quorum has not stopped', async () => {
  const pool = open({ size: 1 });
  const { members, shutdown } = pool.engine;
  const member$ = new StateSubject<MemberState>('stopping');
  members.add('scheduler', 99, member$);
  const closing = closed(pool);
  await until(pool.quorum$, (quorum) =>
    quorum.members.every(({ kind, state }) => kind !== 'worker' || state === 'stopped'),
  );
  expect(shutdown.state.step === 'stopped').toBe(false);
  member$.next('stopped');
  pool.engine.changed();
  await closing;
});

it.each([
  ['after', undefined],
  ['before', undefined],
  ['before', { min: 0, max: 1 }],
])('reports all stopped once to a subscriber that comes %s the run starts, with size %j', async (when, size) => {
  const pool$ = workerPool({ scheduler: pullFrom(echoes(9)).pipe(take(3)), worker: anyWorker, ordered: true, size });
  const lines: unknown[] = [];
  const allStopped$ = pool$.quorum$.pipe(filter(({ allStopped }) => allStopped));
  const watch = () => allStopped$.subscribe(() => lines.push('All stopped'));
  if (when === 'before') watch();
  const ended = all(pool$.pipe(tap({ next: (line) => lines.push(line), complete: () => lines.push('Complete') })));
  if (when === 'after') watch();
  await ended;
  expect(lines).toEqual([0, 1, 2, 'All stopped', 'Complete']);
});
