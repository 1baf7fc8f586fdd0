import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fromAsyncIterable } from '../../src/scheduler/from-async-iterable.js';
import { runs } from '../support/property-runs.js';
import { controlled } from './controlled-async-iterator.js';
import { type Recording, record, watchRecordings } from './recording-sink.js';
import { settled } from './settled.js';

watchRecordings();

const steps = fc.array(
  fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({ kind: fc.constant('request' as const), count: fc.integer({ min: 1, max: 5 }) }),
    },
    { weight: 12, arbitrary: fc.constant({ kind: 'give' as const, count: 0 }) },
    { weight: 8, arbitrary: fc.constant({ kind: 'settle' as const, count: 0 }) },
    {
      weight: 1,
      arbitrary: fc.constantFrom(...(['finish', 'reject', 'close'] as const).map((kind) => ({ kind, count: 0 }))),
    },
  ),
  { maxLength: 40 },
);
const reactions = fc.array(fc.constantFrom('request', 'close', 'nothing', 'nothing', 'nothing'), { maxLength: 8 });

it('any call sequence preserves order and credits, with serial next() calls, one release and nothing after the end', async () => {
  await fc.assert(
    fc.asyncProperty(steps, reactions, async (given, inside) => {
      const source = controlled<number>();
      const reacting = [...inside];
      const run: Recording<number> = record(fromAsyncIterable(source.iterable), {
        next: (_, self) => {
          const wanted = reacting.shift();
          if (wanted === 'request') self.request(1);
          if (wanted === 'close') self.close();
        },
      });
      let sent = 0;
      let over = false;
      let hasEnded = false;
      for (const { kind, count } of given) {
        if (kind === 'request') run.request(count);
        if (kind === 'close') run.close();
        if (kind === 'settle') await settled();
        if (kind === 'give' && source.give(sent)) sent += 1;
        hasEnded = (kind === 'finish' && source.finish()) || (kind === 'reject' && source.reject(undefined));
        over = hasEnded && !run.closed;
        if (hasEnded) break;
      }
      await settled();

      expect(run.breaches).toEqual([]);
      expect(run.values).toEqual(run.values.map((_, n) => n));
      expect(source.facts.mostPending).toBeLessThanOrEqual(1);
      expect(source.facts.asked).toBeLessThanOrEqual(run.requested);
      if (!run.closed) {
        expect(run.delivered).toBe(sent);
        expect(run.ending !== undefined).toBe(over);
        if (!over) expect(source.facts.asked).toBe(Math.min(run.requested, sent + 1));
      }
      run.close();
      const before = source.facts.returned;
      if (source.give(sent)) expect(before).toBe(0);
      await settled();
      // An iterator that has finished or failed needs no return(), even if that came after the close.
      expect(source.facts.returned).toBe(hasEnded ? 0 : 1);
      expect(run.delivered + run.dropped).toBe(source.facts.asked - Number(hasEnded));
    }),
    runs(400),
  );
});
