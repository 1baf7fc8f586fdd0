// The codec of browsers, with `structuredClone` in place of `postMessage`.
import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createFrameReader, createPoolCodec, sizeOf, snapshot } from '../../../src/base/protocol/clone-codec.js';
import type { TasksFrame } from '../../../src/base/protocol/frames.js';
import { advance } from '../../fixtures/values/reusing.mjs';
import { partsOf } from '../../support/parts-of.js';
import { runs } from '../../support/property-runs.js';
import { BULK_VALUES, bytes, dictionary, graphsWith, lines, rows } from './bulk-values.js';

function sendBatch(values: unknown[]): readonly unknown[] {
  const message = createPoolCodec({}).packFrame({ type: 'tasks', values } as unknown as TasksFrame, undefined);
  return (createFrameReader()(structuredClone(message)) as TasksFrame).values;
}

const expectClones = (tasks: unknown[]): void =>
  deepStrictEqual(partsOf(sendBatch(tasks)), partsOf(tasks.map((task) => structuredClone(task))));

describe('a page', () => {
  it.each(BULK_VALUES)('copies %s as structuredClone does, alone and in a batch that shares it', (_, make) => {
    fc.assert(
      fc.property(graphsWith(make), (graph) => {
        expectClones([graph]);
        expectClones([graph, graph[0], graph]);
      }),
      runs(60),
    );
  });

  it('gives each task of a batch its own copy of one small shared object', () => {
    const options = {};
    for (const length of [0, 200]) expectClones([0, 1].map(() => [rows(length), options, rows(length)]));
  });

  it('clones a task of a batch again only if it shares an object, or has more than arrays and records', () => {
    const shared = [0];
    const tasks = [{ rows: [[1]] }, { shared }, { nested: [shared] }, { at: new Date(0) }, 5, [{ last: true }]];
    const frame = { type: 'tasks', values: tasks } as unknown as TasksFrame;
    const message = structuredClone(createPoolCodec({}).packFrame(frame, undefined));
    const clone = vi.spyOn(globalThis, 'structuredClone');
    onTestFinished(() => clone.mockRestore());
    expect((createFrameReader()(message) as TasksFrame).values).toEqual(tasks);
    expect(clone.mock.calls).toEqual([[tasks[2]], [tasks[3]]]);
  });

  it('keeps the rows of a matrix on the buffer that a named property holds', () => {
    const data = new Uint8Array(8);
    const matrix = Object.assign([data.subarray(0, 3), data.subarray(4, 7)], { data });
    const [arrived] = sendBatch([matrix]) as [typeof matrix];
    expect(arrived[1]?.buffer).toBe(arrived.data.buffer);
  });

  it('reads a value only once before the clone, if its views cover their buffer', () => {
    const data = bytes(8);
    const get = vi.fn();
    sendBatch([
      Object.defineProperty({ x: data.subarray(0, 4), y: data.subarray(4) }, 'rows', { get, enumerable: true }),
    ]);
    expect(get).toHaveBeenCalledTimes(2);
  });

  it('names the first row that cannot be cloned', () => {
    const task = rows(3).map((row) => ({ ...row, format: () => row.name }));
    expect(() => snapshot('task', task, {})).toThrow('task[0].format is a function');
  });

  it('sends a Map that has redefined keys and values', () => {
    expectClones([Object.assign(new Map([[1, 2]]), { keys: [1], values: [2] })]);
  });

  it('keeps each state of a reused value', () => {
    const value = { lines: lines(64, 640), date: new Date(1), digest: bytes(64).subarray(32), counts: dictionary(9) };
    const states = [1, 2, 3].map(() => [snapshot('result', advance(value), {}), structuredClone(value)]);
    for (const [sent, cloned] of states) deepStrictEqual(partsOf(sent), partsOf(cloned));
  });

  it.each<[string, (view: Uint8Array) => object, (holder: never) => Uint8Array | undefined]>([
    ['a record', (view) => ({ view }), ({ view }: { view: Uint8Array }) => view],
    ['a record with numeric keys', (view) => ({ 1: 0, view }), ({ view }: { view: Uint8Array }) => view],
    ['an array of numbers', (view) => [0.5, view, 1.5], (array: Uint8Array[]) => array[1]],
    ['a sparse array', (view) => Object.assign([], { 100000: view }), (array: Uint8Array[]) => array.at(-1)],
    ['the keys of a Map', (view) => new Map([[view, 1]]), (map: Map<Uint8Array, 1>) => [...map.keys()][0]],
    ['the values of a Map', (view) => new Map([[1, view]]), (map: Map<1, Uint8Array>) => map.get(1)],
    ['a Set', (view) => new Set([view]), (set: Set<Uint8Array>) => [...set][0]],
  ])('trims a view in %s, wherever the samples fall', (_, hold, viewIn) => {
    fc.assert(
      fc.property(fc.nat(80), fc.nat(80), fc.boolean(), (before, after, hasCycle) => {
        const view = bytes(64).subarray(8, 48);
        const holder = hold(view);
        const task: unknown[] = [rows(before), holder, holder, rows(after)];
        if (hasCycle) task.push(task);
        const [[, arrived]] = sendBatch([task]) as [[unknown, never]];
        expect(viewIn(arrived)).toEqual(view);
        expect(viewIn(arrived)?.buffer.byteLength).toBe(40);
      }),
      runs(200),
    );
  });
});

describe('the size of a value in a page', () => {
  const tree = (depth: number): object => (depth === 0 ? { id: 1 } : { left: tree(depth - 1), right: tree(depth - 1) });

  it('is exact without shared objects', () => {
    for (const length of [0, 62, 63, 64, 1_000]) {
      const records = Array.from({ length }, () => ({ name: 'four' }));
      expect(sizeOf(records)).toBe(8 + 20 * length);
      expect(sizeOf(new Map(records.entries()))).toBe(8 + 28 * length);
    }
  });

  it('leaves out holes', () => {
    expect(sizeOf(Object.assign([], { 100000: 1 }))).toBe(sizeOf([1]));
  });

  it.each([
    ['text', { text: 'x'.repeat(100_000) }],
    ['table', { rows: rows(5_000) }],
    ['buffer', { data: bytes(100_000) }],
    ['tree', tree(12)],
    ['list of nested rows', rows(5_000).reduce<object>((next, row) => ({ ...row, next }), {})],
  ])('counts a large shared %s once', (_, document) => {
    for (const length of [2, 3, 10, 100]) {
      const matches = Array.from({ length }, (_, at) => ({ at, document }));
      expect(sizeOf(matches) / sizeOf(document), `${length} references`).toBeLessThan(1.1);
    }
  });
});
