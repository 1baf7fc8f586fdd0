import fc from 'fast-check';
import { expect, it } from 'vitest';
import { type Checkpoint, RunLedger } from '../../../src/addons/nats/durable/run-ledger.js';
import type { TaskName } from '../../../src/addons/nats/protocol/messages.js';
import { runs } from '../../support/property-runs.js';

const TASKS = 20;

it('tells a reader of its checkpoints, from the last snapshot on, which tasks are open and in which order', () => {
  const steps = fc.array(fc.record({ which: fc.nat(), children: fc.nat(4), isStored: fc.boolean() }), {
    size: 'medium',
  });
  fc.assert(
    fc.property(steps, (all) => {
      const ledger = new RunLedger();
      const numbers = Array.from({ length: TASKS }, (_, number) => number);
      const open: TaskName[] = [...numbers];
      const stored: Checkpoint[] = [];
      for (const [step, { which, children, isStored }] of all.entries()) {
        const [name] = open.splice(which % open.length, 1);
        if (name === undefined) break;
        open.push(...ledger.addChildren(name, `${step}`, numbers.slice(0, children)));
        ledger.take(name, 'done', 0);
        if (isStored) stored.push(structuredClone(ledger.checkpoint()));
      }
      stored.push(ledger.checkpoint());
      const next = new RunLedger();
      for (const each of stored.slice(stored.findLastIndex(({ isSnapshot }) => isSnapshot))) next.apply(each);
      expect([...numbers.filter((number) => next.isOpen(number)), ...next.notes.keys()]).toEqual(open);
      expect(next.nextOpen(0)).toBe(open.find((name) => typeof name === 'number') ?? TASKS);
    }),
    runs(100),
  );
});

it('does not write all open child tasks again for each change', () => {
  const ledger = new RunLedger();
  let written = 0;
  for (const name of ledger.addChildren(0, 'family', Array(2_000).fill('task'))) {
    ledger.take(name, 'done', 0);
    written += ledger.checkpoint().notes.length;
  }
  expect(written).toBeLessThan(6 * 2_000);
});

it('sums the hashes of the tasks that were taken, in any order', () => {
  const numbers = Array.from({ length: 200 }, (_, number) => number);
  fc.assert(
    fc.property(fc.shuffledSubarray(numbers), (taken) => {
      const ledger = new RunLedger();
      for (const number of numbers) ledger.noteHash(number, number + 1);
      for (const number of taken) ledger.take(number, 'done', 0);
      expect(ledger.takenSum).toBe(taken.reduce((sum, number) => sum + number + 1, 0));
    }),
    runs(100),
  );
});
