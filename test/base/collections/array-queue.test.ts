import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ArrayQueue } from '../../../src/collections.js';
import { runs } from '../../support/property-runs.js';

it('is first in, first out under any sequence of operations', () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('push' as const), count: fc.nat(3000) }),
    fc.record({ kind: fc.constant('take' as const), count: fc.nat(3000) }),
    fc.record({ kind: fc.constant('take one' as const), count: fc.nat(50) }),
    fc.record({ kind: fc.constant('clear' as const), count: fc.constant(0) }),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const values = new ArrayQueue<number>();
      let model: number[] = [];
      let next = 0;
      for (const { kind, count } of steps) {
        if (kind === 'clear') {
          values.clear();
          model = [];
        }
        if (kind === 'take') expect(values.takeUpTo(count)).toEqual(model.splice(0, count));
        for (let i = 0; i < count; i++) {
          if (kind === 'push') {
            values.push(next);
            model.push(next++);
          }
          if (kind === 'take one' && model.length > 0) {
            expect(values.peek()).toBe(model[0]);
            expect(values.take()).toBe(model.shift());
          }
        }
        expect(values.size).toBe(model.length);
      }
      expect(values.takeUpTo(Number.POSITIVE_INFINITY)).toEqual(model);
    }),
    runs(60),
  );
});

it('dequeues from a long queue without moving the other values', () => {
  const values = new ArrayQueue<number>();
  for (let n = 0; n < 65_536; n++) values.push(n);
  for (let n = 0; n < 200_000; n++) {
    values.take();
    values.push(65_536 + n);
  }
  expect(values.size).toBe(65_536);
  expect(JSON.stringify(values).length).toBeLessThan(3 * 65_536 * 7);
  expect(values.takeUpTo(2)).toEqual([200_000, 200_001]);
});

it('does not retain dequeued values', () => {
  const values = new ArrayQueue<object>();
  for (let n = 0; n < 10; n++) values.push({ n });
  values.takeUpTo(4);
  values.take();
  expect(JSON.stringify(values)).not.toContain('"n":4');
});
