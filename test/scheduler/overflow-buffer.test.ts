import { expect, it } from 'vitest';
import { OverflowBuffer } from '../../src/scheduler/from-observable.js';
import { record, watchRecordings } from './recording-sink.js';

watchRecordings();

/** Creates a gate whose producer keeps pushing after it was told to stop. */
function overflowingGate() {
  const held: { gate?: OverflowBuffer<number> } = {};
  const run = record<number>((sink) => {
    const stop = (): void => {
      held.gate?.push(99);
      held.gate?.fail('too late');
      held.gate?.end();
    };
    held.gate = new OverflowBuffer(sink, { overflow: { strategy: 'error', limit: 1 }, advice: 'wait', stop });
    return held.gate;
  });
  return { run, gate: held.gate as OverflowBuffer<number> };
}

it('ignores values that are pushed after an overflow', () => {
  const { run, gate } = overflowingGate();
  gate.push(1);
  gate.push(2);
  gate.push(3);
  run.request(9);
  expect(run.values).toEqual([1]);
  expect(run.error).toMatchObject({ name: 'OverflowError' });
});

it('ignores values that are pushed after completion', () => {
  const { run, gate } = overflowingGate();
  gate.push(1);
  gate.end();
  gate.push(2);
  gate.fail('late');
  run.request(9);
  expect(run.values).toEqual([1]);
  expect(run.ending).toEqual({ kind: 'end' });
});

it('ignores values that are pushed after closing', () => {
  const { run, gate } = overflowingGate();
  run.request(2);
  run.close();
  gate.push(1);
  expect(run.values).toEqual([]);
  expect(run.ending).toBeUndefined();
});
