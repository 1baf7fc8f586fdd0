import { firstValueFrom, toArray } from 'rxjs';
import { describe, expect, test, vi } from 'vitest';
import { createPool } from '../../../src/pool/create-pool.js';
import * as now from '../../../src/workers/eager-inline.js';
import * as later from '../../../src/workers/lazy-inline.js';
import type { SchedulerUpFrame } from '../../../src/workers/link.js';
import { solveOn } from '../../support/solve-on.js';
import { broadcast, stop, tasks } from '../../worker/manual-solver-runtime.js';
import { fault, watch } from './watched-inline-link.js';

const { inlineLinks: links } = later;
const echo = (task: unknown) => task;

test('the browser replacement for the inline runtime has the same interface', () => {
  const form: typeof now = later;
  expect(Object.keys(form).sort()).toEqual(Object.keys(now).sort());
});

describe('an inline worker whose runtime is not loaded yet', () => {
  test('receives messages in order, and follows the normal lifecycle', async () => {
    const seen: unknown[] = [];
    const { link, observed, over } = watch((task) => seen.push(task), {
      links,
      hooks: { setup: () => seen.push('setup'), onBroadcast: (message) => seen.push(message) },
    });
    link.send(broadcast('all'));
    link.send(tasks(0, 'a'));
    link.send(stop);
    expect(link.running()).toEqual([]);
    expect(observed).toEqual([]);
    await over;
    expect(seen).toEqual(['setup', 'all', 'a']);
    expect(observed).toEqual(['ready', 'outcomes 0', 'stopped', 'exited']);
  });

  test('starts no task after it was terminated', async () => {
    const setup = vi.fn();
    const { link, observed } = watch(echo, { links, hooks: { setup } });
    link.send(tasks(0, 'a'));
    link.keepProcessAlive(false);
    await Promise.all([link.terminate(), link.terminate()]);
    expect(observed).toEqual(['exited']);
    expect(setup).not.toHaveBeenCalled();
  });

  test('applies the configured faults', async () => {
    const { observed, over } = watch(echo, { links, faults: [fault('from-worker', 1, 'crash')] });
    await over;
    expect(observed).toEqual(['lost: crashed (injected fault)']);
  });
});

test('a pool of such workers solves tasks that were submitted before any had loaded', async () => {
  const pool = createPool<number, number>({ solve: (n: number) => n * n, hooks: {}, links } as never, { size: 2 });
  const [one, all] = await Promise.all([
    pool.run(9),
    firstValueFrom(solveOn(pool, [1, 2, 3], { ordered: true }).pipe(toArray())),
  ]);
  expect([one, all]).toEqual([81, [1, 4, 9]]);
  await pool.close();
});

test('a scheduler whose runtime is not loaded yet gets requests and the end in their order', async () => {
  const frames: SchedulerUpFrame[] = [];
  const released = vi.fn();
  const gone = new Promise<string>((resolve) => {
    const thread = later.inlineScheduler(
      {
        *tasks() {
          try {
            yield* [1, 2, 3];
          } finally {
            released();
          }
        },
        data: undefined,
        stopTimeout: 1_000,
        clock: { now: () => 0, schedule: () => ({ unsubscribe() {} }) as never },
      },
      { frame: (frame) => frames.push(frame), gone: (reason) => resolve(reason) },
    );
    thread.request(2);
    thread.close();
  });
  expect(await gone).toBe('exited unexpectedly');
  expect(frames[0]).toEqual({ type: 'ready' });
  expect(frames.at(-1)).toEqual({ type: 'released', error: undefined });
  expect(released).toHaveBeenCalledTimes(1);
});
