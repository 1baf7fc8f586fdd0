// Solves the tasks of workload.mjs, and logs the start of each attempt.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';
import { now, write } from './log.mjs';
import { PERMANENT_FAILURE, TASK_MS } from './workload.mjs';

let consumer;

/** The next attempt may run in another process, so a file marks the first one. */
function isFirstAttempt(id) {
  if (existsSync(join(consumer.folder, `tried-${id}`))) return false;
  write(consumer.folder, `tried-${id}`, '');
  return true;
}

async function solve({ id, ballast, fails, failsOnce, hangsOnce }, { signal }) {
  write(consumer.folder, 'attempts', `${consumer.name} ${id} ${now()}`);
  if (fails) throw new Error(PERMANENT_FAILURE);
  await pause(TASK_MS, undefined, { signal });
  if (failsOnce && isFirstAttempt(id)) throw new Error('temporary failure');
  if (hangsOnce && isFirstAttempt(id)) await pause(3_600_000, undefined, { signal });
  return { outcome: `${id}/0`, ballast };
}

exposeSolver(solve, {
  setup(data) {
    consumer = data;
  },
});
