import { expect, it, vi } from 'vitest';
import { JournalSink, type SinkRun } from '../../../src/addons/journal/journal-sink.js';
import { TakenOutcomes } from '../../../src/addons/journal/taken-outcomes.js';
import { TaskNames } from '../../../src/addons/journal/task-names.js';
import type { Task } from '../../../src/base/contract/task.js';
import { Outlet } from '../../../src/pipeline/outlet.js';
import { checkSolveOptions } from '../../../src/pool/options/check-options.js';
import { createSink } from '../../../src/results/create-sink.js';

const task = (index: number) => ({ id: index, index, value: index, attempts: 0, leasedAt: 1 }) as Task;

it('results wait for the disk in their order, and do not count as taken until the consumer has them', () => {
  const stored: (() => void)[] = [];
  const names = new TaskNames();
  names.countFrom(0, 0);
  const taken = new TakenOutcomes(() => undefined);
  const run: SinkRun = {
    options: checkSolveOptions<unknown, unknown>(),
    names,
    taken,
    restoredFailures: new Map(),
    nextChild: 0,
    keepsFailures: false,
    acknowledges: false,
    stored: () => undefined,
    cancelled: () => undefined,
    append: (_text, done) => stored.push(done),
    close: (done) => done(),
  };
  const got: unknown[] = [];
  const events = { consumed: vi.fn(), waiting: vi.fn(), fatal: vi.fn(), failed: vi.fn(), drained: vi.fn() };
  const consumer = { closed: false, outlet: new Outlet(), next: (value: unknown) => void got.push(value) };
  const sink = new JournalSink(
    run,
    (target, options, inner) => createSink(target, options, (work) => work(), inner),
    { wanted: 'values', consumer },
    events,
  );
  expect(sink.deliver(1, [task(0), task(1)], ['a', 'b'], 0)).toBe(0);
  expect(sink.deliver(1, [task(2)], ['c'], 0)).toBe(0);
  sink.finish(events.drained);
  expect([got, [...taken.waiting], taken.count]).toEqual([[], [0, 1, 2], 3]);
  stored[0]?.();
  expect([got, [...taken.waiting]]).toEqual([['a', 'b'], [2]]);
  expect(events.consumed.mock.calls).toEqual([[2]]);
  expect(events.drained).not.toHaveBeenCalled();
  stored[1]?.();
  expect([got, [...taken.waiting]]).toEqual([['a', 'b', 'c'], []]);
  expect(events.drained).toHaveBeenCalledOnce();
});
