import { expect, test } from 'vitest';
import { LowLatencyHandoff } from '../../../src/addons/nats/host/low-latency-handoff.js';

function watched() {
  const log: string[] = [];
  const handoff = new LowLatencyHandoff(
    { send: (worker, { type }) => void log.push(`${type} ${worker}`) },
    { becameIdle: (now) => log.push(`wait at ${now}`), gotWork: (now) => log.push(`answer at ${now}`) },
  );
  return { handoff, log };
}

test('the host waits awake for a single task, and wakes the same worker once for the next one', () => {
  const { handoff, log } = watched();
  handoff.arriving();
  handoff.started(true, 1);
  handoff.answered(7, 2);
  handoff.arriving();
  handoff.arriving();
  expect(log).toEqual(['wait at 1', 'answer at 2', 'wake 7']);
});

test('a host with more tasks neither spins nor wakes a worker', () => {
  const { handoff, log } = watched();
  handoff.started(false, 1);
  handoff.answered(7, 2);
  handoff.arriving();
  expect(log).toEqual(['answer at 2']);
});

test('a worker is not woken once a task that waited has begun', () => {
  const { handoff, log } = watched();
  handoff.started(true, 1);
  handoff.answered(7, 2);
  handoff.started(true, 3);
  handoff.arriving();
  expect(log).toEqual(['wait at 1', 'answer at 2', 'wait at 3']);
});
