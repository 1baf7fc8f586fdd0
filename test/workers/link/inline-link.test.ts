import { describe, expect, test } from 'vitest';
import { tagOf } from '../../../src/protocol/leases.js';
import type { TaskContext } from '../../../src/solver/types.js';
import { abort, broadcast, gate, settled, stop, stopNow, tasks } from '../../worker/manual-solver-runtime.js';
import { watch } from './watched-inline-link.js';

const echo = (task: unknown) => task;

describe('an inline worker', () => {
  test('reports nothing before its link is returned, then follows the normal lifecycle', async () => {
    const { link, observed, over } = watch(echo);
    expect(observed).toEqual([]);
    await settled();
    link.send(tasks(0, 'a'));
    await settled();
    link.send(stop);
    await over;
    expect(observed).toEqual(['ready', 'outcomes 0', 'stopped', 'exited']);
  });

  test("reports its running tasks and their start times on the pool's clock", async () => {
    const hold = gate();
    const { link } = watch(() => hold.promise, { clock: { now: () => 1_234, schedule: () => expect.unreachable() } });
    await settled();
    expect(link.running()).toEqual([]);
    link.send(tasks(4, 'a'));
    await settled();
    expect(link.running()).toEqual([{ tag: tagOf(4), since: 1_234 }]);
    hold.open();
    await settled();
    expect(link.running()).toEqual([]);
  });

  test('has its own copy of `workerData`', async () => {
    const workerData = { list: [1] };
    const seen: unknown[] = [];
    watch(echo, { workerData, hooks: { setup: (data) => seen.push(data) } });
    await settled();
    expect(seen).toEqual([workerData]);
    expect(seen[0]).not.toBe(workerData);
  });

  test('rejects an uncloneable value in `send`, and receives nothing', async () => {
    const { link, observed } = watch(echo);
    await settled();
    expect(() => link.send(tasks(0, () => 1))).toThrow();
    link.send(tasks(0, 'a'));
    await settled();
    expect(observed).toEqual(['ready', 'outcomes 0']);
  });

  test('reports no heap usage, because it shares the heap', async () => {
    const { link, frames } = watch(echo, { reportsMemory: true });
    await settled();
    link.send(tasks(0, 'a'));
    await settled();
    expect(frames[1]).toMatchObject({ type: 'outcomes', memory: undefined });
  });
});

describe('cancellation', () => {
  const holding = async () => {
    const contexts: TaskContext[] = [];
    const { link } = watch(
      (_: unknown, context: TaskContext) => {
        contexts.push(context);
        return gate().promise;
      },
      { concurrency: 2 },
    );
    await settled();
    link.send(tasks(0, 'a', 'b'));
    await settled();
    const aborted = () => contexts.map((context) => context.aborted);
    const signalled = () => contexts.map((context) => context.signal.aborted);
    return { link, aborted, signalled };
  };

  test('by an abort takes effect before the frame arrives', async () => {
    const { link, aborted, signalled } = await holding();
    link.send(abort(1));
    expect([aborted(), signalled()]).toEqual([
      [false, true],
      [false, false],
    ]);
    await settled();
    expect(signalled()).toEqual([false, true]);
  });

  test('by a stop affects all tasks with an abort, and none without', async () => {
    const { link, aborted } = await holding();
    link.send(stop);
    await settled();
    expect(aborted()).toEqual([false, false]);
    link.send(stopNow);
    expect(aborted()).toEqual([true, true]);
  });
});

describe('broadcasts to an inline worker', () => {
  test('reach its hook in order with the tasks, as copies', async () => {
    const log: unknown[] = [];
    const message = { mode: 'fast' };
    const { link } = watch((task: unknown) => void log.push(task), { hooks: { onBroadcast: (m) => log.push(m) } });
    await settled();
    link.send(tasks(0, 'a'));
    link.send(broadcast(message));
    link.send(tasks(1, 'b'));
    message.mode = 'changed later';
    await settled();
    expect(log).toEqual(['a', { mode: 'fast' }, 'b']);
  });

  test('that fail are reported as a crash with the cause, after earlier messages', async () => {
    const error = new RangeError('no such mode');
    const { link, observed, losses, over } = watch(echo, { hooks: { onBroadcast: () => Promise.reject(error) } });
    await settled();
    link.send(tasks(0, 'a'));
    link.send(broadcast('1'));
    await over;
    expect(observed).toEqual(['ready', 'outcomes 0', 'lost: failed in onBroadcast']);
    expect(losses).toEqual([
      {
        reason: 'failed in onBroadcast',
        exitCode: undefined,
        cause: expect.objectContaining({ name: 'RangeError', message: 'no such mode' }),
        atStart: false,
        forced: false,
      },
    ]);
  });
});

describe('the end of an inline worker', () => {
  test('by a failing setup is a startup failure', async () => {
    const { losses, observed, over } = watch(echo, {
      hooks: { setup: () => Promise.reject(new Error('no database')) },
    });
    await over;
    expect(observed).toEqual(['lost: failed in setup']);
    expect(losses).toMatchObject([{ cause: { message: 'no database' }, atStart: true, forced: false }]);
  });

  test('by termination follows its pending messages, and resolves when it is reported', async () => {
    const { link, observed } = watch((task: string) => (task === 'a' ? 'A' : gate().promise));
    await settled();
    link.send(tasks(0, 'a', 'b'));
    await settled();
    await Promise.all([link.terminate(), link.terminate()]);
    expect(observed).toEqual(['ready', 'outcomes 0', 'exited']);
    expect(link.running()).toEqual([{ tag: tagOf(1), since: expect.any(Number) }]);
    await link.terminate();
    link.send(tasks(2, 'c'));
    expect(observed).toHaveLength(3);
  });

  test('by termination starts no task, calls no hook, and keeps the list of running tasks', async () => {
    const hold = gate();
    const log: unknown[] = [];
    const { link, observed } = watch(
      (task: string) => {
        log.push(task);
        return hold.promise;
      },
      { hooks: { teardown: () => log.push('teardown'), onBroadcast: () => log.push('message') } },
    );
    await settled();
    link.send(tasks(0, 'a', 'b'));
    await settled();
    link.send(broadcast('1'));
    link.send(stop);
    await link.terminate();
    hold.open();
    await settled();
    expect(log).toEqual(['a']);
    expect(observed).toEqual(['ready', 'exited']);
    expect(link.running()).toMatchObject([{ tag: tagOf(0) }]);
  });

  test('by a requested exit is not a crash, and skips teardown', async () => {
    const log: unknown[] = [];
    const { link, observed, over } = watch(echo, { hooks: { teardown: () => log.push('teardown') } });
    await settled();
    link.send({ type: 'exit' });
    await over;
    expect([observed, log]).toEqual([['ready', 'exited'], []]);
  });

  test('before it has started is reported normally', async () => {
    const log: unknown[] = [];
    const { link, observed } = watch(echo, { hooks: { setup: () => log.push('setup') } });
    await link.terminate();
    await settled();
    expect([observed, log]).toEqual([['exited'], []]);
  });
});

test.each<[string, number, unknown]>([
  ['a short string', 10, 'x'.repeat(10_000)],
  ['a long string and a buffer', 300, { text: 'x'.repeat(100_000), image: new Uint8Array(200_000) }],
  ['shared memory', 0, new Uint8Array(new SharedArrayBuffer(100_000))],
])('the serialized size of %s is %d kB in both directions', async (_what, kilobytes, value) => {
  const { link, frames } = watch(echo);
  await settled();
  const sent = link.send(tasks(0, value));
  await settled();
  expect(sent).toBeCloseTo(1000 * kilobytes, -3);
  expect(frames[1]).toMatchObject({ bytes: expect.closeTo(1000 * kilobytes, -3) });
});
