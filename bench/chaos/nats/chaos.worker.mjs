// Does what a task of workload.mjs says, and records when each attempt begins.
import { setTimeout as pause } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';
import { now, write } from './log.mjs';
import { VALUE_MS } from './workload.mjs';

let consumer;

async function solve({ id, ballast, fails, failsOnce, hangsOnce }, { attempt, signal }) {
  write(consumer.folder, 'attempts', `begin ${consumer.name} ${id} ${now()}`);
  if (fails) throw new Error('for good');
  await pause(VALUE_MS, undefined, { signal });
  if (attempt === 1 && failsOnce) throw new Error('once');
  if (attempt === 1 && hangsOnce) await pause(3_600_000, undefined, { signal });
  return { outcome: `${id}/0`, ballast };
}

exposeSolver(solve, {
  setup(data) {
    consumer = data;
  },
});
