import { expect, it } from 'vitest';
import { Crewing } from './fake-link.js';

/** Two workers, and the pending timers that look for their answers. */
function collecting() {
  const timers = new Set<() => void>();
  const crewing = new Crewing({
    size: { min: 2, max: 2 },
    background: (work, ms) => {
      // The others are for idle workers.
      if (ms < 1_000) timers.add(work);
      return () => void timers.delete(work);
    },
  }).allReady();
  const fire = (): void => {
    for (const work of [...timers]) if (timers.delete(work)) work();
  };
  return { crewing, timers, fire };
}

it('looks for answers with one timer, in the workers that hold tasks, and only while one does', () => {
  const { crewing, timers, fire } = collecting();
  expect(timers.size).toBe(0);
  crewing.give(1);
  crewing.give(1);
  fire();
  fire();
  crewing.link(1).answers(2);
  fire();
  expect(crewing.links.map(({ collections }) => collections)).toEqual([2, 0]);
  expect(timers.size).toBe(0);
});

it('leaves no timer behind its last worker', () => {
  const { crewing, timers } = collecting();
  crewing.give(1);
  crewing.link(1).answers(1);
  crewing.crew.stop(undefined);
  expect(timers.size).toBe(1);
  for (const link of crewing.links) link.stops();
  expect(timers.size).toBe(0);
});
