import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ResultCapacity } from '../../src/dispatch/result-capacity.js';
import { TaskCost } from '../../src/dispatch/task-cost.js';
import { WorkerSet } from '../../src/dispatch/worker-set.js';
import { runs } from '../support/property-runs.js';
import { taskOf } from './make-task.js';

const steps = fc.array(
  fc.record({
    event: fc.constantFrom('succeed', 'fail', 'stream'),
    from: fc.nat(12),
    length: fc.integer({ min: 1, max: 6 }),
  }),
  { minLength: 20 },
);

it('the deliverable results of an ordered stream are those up to its first unsettled task', () => {
  fc.assert(
    fc.property(steps, (events) => {
      const stream = { config: { kind: 'stream', queue: { ordered: true } }, cost: new TaskCost() };
      const capacity = new ResultCapacity(stream as never, new WorkerSet(1, 1));
      const unsettled = Array.from({ length: 400 }, (_, id) => taskOf({ id }));
      const resultSeqs: number[] = [];
      for (const { event, from, length } of events) {
        const tasks = event === 'stream' ? unsettled.slice(from, from + 1) : unsettled.splice(from, length);
        if (event !== 'fail') {
          capacity.onBuffered(tasks, tasks.length, 1);
          resultSeqs.push(...tasks.map(({ seq }) => seq));
        }
        if (event !== 'stream') capacity.onSettled(tasks, event === 'succeed');
        const head = unsettled[0]?.seq as number;
        expect(capacity.deliverable).toBe(resultSeqs.filter((seq) => seq <= head).length);
      }
    }),
    runs(2_000),
  );
});
