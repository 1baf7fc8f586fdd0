import { asyncScheduler, type SchedulerLike } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, test } from 'vitest';
import { tagOf } from '../../../src/protocol/leases.js';
import type { TaskContext } from '../../../src/solver/types.js';
import { abort, broadcast, gate, settled, stop, tasks } from '../../worker/manual-solver-runtime.js';
import { fault, watch } from './watched-inline-link.js';

const echo = (task: unknown) => task;
const CRASHED = 'lost: crashed (injected fault)';

describe('a frame that is lost', () => {
  test('on its way to the worker never arrives, and the next one does', async () => {
    const { link, observed } = watch(echo, { faults: [fault('to-worker', 1, 'lose')] });
    await settled();
    link.send(tasks(0, 'a'));
    link.send(tasks(1, 'b'));
    await settled();
    expect(observed).toEqual(['ready', 'outcomes 1']);
  });

  test('on its way from the worker never arrives, and the next one does', async () => {
    const { link, observed } = watch(echo, { faults: [fault('from-worker', 2, 'lose')] });
    await settled();
    link.send(tasks(0, 'a'));
    await settled();
    link.send(tasks(1, 'b'));
    await settled();
    expect(observed).toEqual(['ready', 'outcomes 1']);
  });

  test('looks like an unexpected exit if it was the final frame', async () => {
    const { link, observed, over } = watch(echo, { faults: [fault('from-worker', 2, 'lose')] });
    await settled();
    link.send(stop);
    await over;
    expect(observed).toEqual(['ready', 'lost: exited unexpectedly']);
  });

  test('is counted in its direction and its worker alone', async () => {
    const faults = [fault('to-worker', 2, 'lose', { worker: 2 })];
    const first = watch(echo, { faults, worker: 1 });
    const second = watch(echo, { faults, worker: 2 });
    await settled();
    for (const { link } of [first, second]) {
      link.send(tasks(0, 'a'));
      link.send(tasks(1, 'b'));
    }
    await settled();
    expect(first.observed.filter((word) => word.startsWith('outcomes'))).toEqual(['outcomes 0', 'outcomes 1']);
    expect(second.observed.filter((word) => word.startsWith('outcomes'))).toEqual(['outcomes 0']);
  });
});

describe('a duplicated frame', () => {
  test('on its way to the worker arrives twice, each time as a copy of its own', async () => {
    const observed: unknown[] = [];
    const { link } = watch(echo, {
      hooks: { onBroadcast: (message) => observed.push(message) },
      faults: [fault('to-worker', 1, 'duplicate')],
    });
    await settled();
    link.send(broadcast({ name: 'a' }));
    await settled();
    expect(observed).toEqual([{ name: 'a' }, { name: 'a' }]);
    expect(observed[0]).not.toBe(observed[1]);
  });

  test('on its way to the worker starts no task twice, and no task of another frame instead', async () => {
    const seen: unknown[] = [];
    const { link, observed } = watch(
      (task: unknown) => {
        seen.push(task);
        return task;
      },
      { faults: [fault('to-worker', 1, 'duplicate')] },
    );
    await settled();
    for (let lease = 0; lease < 40; lease += 2) link.send(tasks(lease, lease, lease + 1));
    await settled();
    expect(seen).toEqual([...Array(40).keys()]);
    // Results may or may not be batched, depending on timing, but none is sent twice.
    expect(new Set(observed).size).toBe(observed.length);
  });

  test('on its way from the worker arrives twice', async () => {
    const { link, observed } = watch(echo, { faults: [fault('from-worker', 2, 'duplicate')] });
    await settled();
    link.send(tasks(0, 'a'));
    await settled();
    expect(observed).toEqual(['ready', 'outcomes 0', 'outcomes 0']);
  });

  test('arrives once if it contains a transfer-only value', async () => {
    const { port1, port2 } = new MessageChannel();
    const { link, observed } = watch(() => 1, { faults: [fault('to-worker', 1, 'duplicate')] });
    await settled();
    link.send(tasks(0, port2), [port2]);
    await settled();
    port1.close();
    expect(observed).toEqual(['ready', 'outcomes 0']);
  });
});

describe('a crash', () => {
  test('at a frame to the worker drops the frame, and the running tasks stay known', async () => {
    const seen: unknown[] = [];
    const hold = gate();
    const watched = watch(
      (task: unknown) => {
        seen.push(task);
        return hold.promise;
      },
      { faults: [fault('to-worker', 2, 'crash')] },
    );
    await settled();
    watched.link.send(tasks(0, 'a', 'b'));
    watched.link.send(tasks(2, 'c'));
    await watched.over;
    expect(watched.observed).toEqual(['ready', CRASHED]);
    expect(watched.losses).toEqual([
      {
        reason: 'crashed (injected fault)',
        exitCode: undefined,
        cause: undefined,
        atStart: false,
        forced: false,
      },
    ]);
    expect(watched.running).toMatchObject([{ tag: tagOf(0) }]);
    hold.open();
    await settled();
    // The promise of the solver has continued, which no thread could do after a crash. It has no effect any more.
    expect(seen).toEqual(['a']);
    expect(watched.link.running()).toMatchObject([{ tag: tagOf(0) }]);
    expect(watched.observed).toHaveLength(2);
  });

  test('at a frame from the worker drops that frame, but not earlier ones', async () => {
    const seen: unknown[] = [];
    const watched = watch((task: unknown) => void seen.push(task), { faults: [fault('from-worker', 3, 'crash')] });
    await settled();
    watched.link.send(tasks(0, 'a'));
    watched.link.send(tasks(1, 'b', 'c'));
    await watched.over;
    expect(watched.observed).toEqual(['ready', 'outcomes 0', CRASHED]);
    expect([watched.running, seen]).toEqual([[], ['a', 'b', 'c']]);
  });

  test('at the outcomes of a task is attributed to the task whose result was being sent', async () => {
    const watched = watch(echo, { faults: [fault('from-worker', 2, 'crash')] });
    await settled();
    watched.link.send(tasks(0, 'a'));
    await watched.over;
    expect(watched.observed).toEqual(['ready', CRASHED]);
    expect(watched.running).toMatchObject([{ tag: tagOf(0) }]);
  });

  test('drops all later frames', async () => {
    const signals: AbortSignal[] = [];
    const watched = watch(
      (_: unknown, { signal }: TaskContext) => {
        signals.push(signal);
        return gate().promise;
      },
      { faults: [fault('to-worker', 2, 'crash')] },
    );
    await settled();
    for (const frame of [tasks(0, 'a'), tasks(1, 'b'), abort(0)]) watched.link.send(frame);
    await watched.over;
    await settled();
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  });

  test('at `ready` is a startup failure', async () => {
    const watched = watch(echo, { faults: [fault('from-worker', 1, 'crash')] });
    await watched.over;
    expect(watched.losses).toMatchObject([{ reason: 'crashed (injected fault)', atStart: true }]);
  });

  test('at `stopped` counts as a crash, even if termination was requested meanwhile', async () => {
    const stopping = watch(echo, { faults: [fault('from-worker', 2, 'crash')] });
    const ended = watch(echo, { faults: [fault('to-worker', 1, 'crash')] });
    await settled();
    stopping.link.send(stop);
    await stopping.over;
    ended.link.send(tasks(0, 'a'));
    await Promise.resolve();
    void ended.link.terminate();
    await ended.over;
    expect(stopping.observed).toEqual(['ready', CRASHED]);
    expect(ended.observed).toEqual(['ready', CRASHED]);
  });
});

describe('a delayed frame in virtual time', () => {
  test('arrives after its delay, and is not overtaken by later frames', () => {
    const { observed } = virtually((clock, at) => {
      const watched = watch(echo, { clock, faults: [fault('to-worker', 2, 'delay', { duration: 30 })] });
      at(5, () => {
        watched.link.send(tasks(0, 'a'));
        watched.link.send(tasks(1, 'b'));
        watched.link.send(tasks(2, 'c'));
      });
      at(10, () => watched.link.send(tasks(3, 'd')));
      at(40, () => watched.link.send(tasks(4, 'e')));
      return watched;
    });
    expect(observed).toEqual([
      '0 ready',
      '5 outcomes 0',
      '35 outcomes 1',
      '35 outcomes 2',
      '35 outcomes 3',
      '40 outcomes 4',
    ]);
  });

  test('is not overtaken by frames that its arrival triggers', () => {
    const begun: number[] = [];
    virtually((clock) => {
      const { link } = watch(
        (task: number) => {
          begun.push(task);
          if (task === 0) link.send(tasks(2, 2));
        },
        { clock, faults: [fault('to-worker', 1, 'delay', { duration: 10 })] },
      );
      link.send(tasks(0, 0));
      link.send(tasks(1, 1));
    });
    expect(begun).toEqual([0, 1, 2]);
  });

  test('is delayed from the time it was sent, even behind another delayed frame', () => {
    const { observed } = virtually((clock, at) => {
      const faults = [
        fault('from-worker', 1, 'delay', { duration: 10 }),
        fault('from-worker', 2, 'delay', { duration: 30 }),
      ];
      const watched = watch(echo, { clock, faults });
      at(4, () => watched.link.send(tasks(0, 'a')));
      return watched;
    });
    expect(observed).toEqual(['10 ready', '34 outcomes 0']);
  });

  test('also delays the report of a crash, but not a forced termination', () => {
    const { crashing, ended } = virtually((clock, at) => {
      const late = fault('from-worker', 2, 'delay', { duration: 30 });
      const crashing = watch(echo, { clock, faults: [late, fault('from-worker', 3, 'crash')] });
      const ended = watch(echo, { clock, faults: [late] });
      at(1, () => {
        crashing.link.send(tasks(0, 'a'));
        crashing.link.send(tasks(1, 'b'));
        ended.link.send(tasks(0, 'a'));
      });
      at(2, () => void ended.link.terminate());
      return { crashing, ended };
    });
    expect(crashing.observed).toEqual(['0 ready', '31 outcomes 0', `31 ${CRASHED}`]);
    expect(ended.observed).toEqual(['0 ready', '2 exited']);
  });

  test('that is also duplicated arrives twice after its delay', () => {
    const faults = [fault('from-worker', 1, 'delay', { duration: 10 }), fault('from-worker', 1, 'duplicate')];
    expect(virtually((clock) => watch(echo, { clock, faults })).observed).toEqual(['10 ready', '10 ready']);
  });
});

test('a task that takes virtual time has the correct start time', () => {
  const seen: unknown[] = [];
  virtually((clock, at) => {
    const { link } = watch(() => gate().promise, { clock });
    at(5, () => link.send(tasks(0, 'a')));
    at(15, () => seen.push(link.running()));
  });
  expect(seen).toEqual([[{ tag: tagOf(0), since: 5 }]]);
});

/** Runs `work` and everything that it schedules in virtual time. Check the returned value afterwards. */
function virtually<V>(work: (clock: SchedulerLike, at: (ms: number, action: () => void) => void) => V): V {
  return new TestScheduler(() => undefined).run(({ flush }) => {
    const value = work(asyncScheduler, (ms, action) => void asyncScheduler.schedule(action, ms));
    flush();
    return value;
  });
}
