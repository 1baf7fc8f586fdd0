// The codec of browsers, with Node's structured clone in place of `postMessage`.
import fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  createFrameReader,
  createOutbox,
  createPoolCodec,
  createTaskWriter,
  serializedBytes,
  snapshot,
  unpackAll,
} from '../../../src/protocol/clone-codec.js';
import type { OutcomesFrame, TasksFrame } from '../../../src/protocol/frames.js';

const values = fc.array(
  fc.anything({ withMap: true, withSet: true, withDate: true, withBigInt: true, withTypedArray: true, maxDepth: 3 }),
  { minLength: 1 },
);
const packTasks = (tasks: unknown[]) => createPoolCodec({}).pack({ type: 'tasks', values: tasks } as never, undefined);
const sendTasks = (tasks: unknown[]) => (createFrameReader()(structuredClone(packTasks(tasks))) as TasksFrame).values;

function connectOutbox() {
  const results: unknown[] = [];
  const reader = createPoolCodec({}).createReader();
  const post = (message: unknown): void => {
    for (const frame of reader.receive(structuredClone(message) as never))
      results.push(...(frame as OutcomesFrame).values);
  };
  const outbox = createOutbox({} as never, { post, now: () => 0 } as never, undefined);
  return { results, answer: (result: unknown) => outbox.result({ lease: 1, startedAt: 0 } as never, result, true) };
}

it('delivers tasks, results and the tasks of a scheduler thread as structuredClone does', () => {
  fc.assert(
    fc.property(values, (sent) => {
      const { results, answer } = connectOutbox();
      const scheduled: unknown[] = [];
      const writer = createTaskWriter(
        {},
        (message) => void scheduled.push(...unpackAll(structuredClone(message) as never)),
      );
      for (const value of sent) {
        answer(value);
        writer.write(value, undefined);
      }
      writer.flush();
      for (const received of [sendTasks(sent), results, scheduled]) expect(received).toEqual(structuredClone(sent));
    }),
  );
});

it('sends a view without the rest of its buffer, and leaves everything around it intact', () => {
  const view = Uint16Array.from({ length: 1_000 }, (_, index) => index).subarray(10, 14);
  fc.assert(
    fc.property(values, (others) => {
      const task = { others, view, again: new Map([[view, new Set([view])]]) };
      const copy = snapshot('task', task, {}) as typeof task;
      expect(copy).toEqual(structuredClone(task));
      expect(copy.view.buffer.byteLength).toBe(8);
      expect(copy.again.get(copy.view)?.has(copy.view)).toBe(true);
      expect(task.view).toBe(view);
    }),
  );
});

it('gives each task of a batch its own copy of a shared object, and counts each', () => {
  const shared = new Uint8Array(1_000);
  const [first, second] = sendTasks([shared, shared]) as Uint8Array[];
  first?.fill(1);
  expect(second).toEqual(shared);
  expect(serializedBytes(packTasks([shared, shared]))).toBeGreaterThanOrEqual(2_000);
});

it('names the path of a result that cannot be cloned, and sends the next one', () => {
  const { results, answer } = connectOutbox();
  expect(() => answer({ rows: [{ format() {} }] })).toThrow('result.rows[0].format is a function');
  answer(2);
  expect(results).toEqual([2]);
});
