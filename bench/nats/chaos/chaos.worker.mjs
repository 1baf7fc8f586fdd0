// Does what a task of workload.mjs says, and records when each attempt begins and ends.
import { setTimeout as pause } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';
import { now, write } from './log.mjs';
import { VALUE_MS } from './workload.mjs';

let host;

async function* valuesOf({ run, id, key, values, children = [], ballast, ...faults }, context) {
  const { attempt, signal } = context;
  const record = (what) => write(host.folder, 'attempts', `${what} ${host.name} ${id} ${key} ${run} ${now()}`);
  record('begin');
  try {
    if (faults.fails) throw new Error('for good');
    for (const child of children) context.enqueue({ ...child, run, ballast });
    for (let at = 0; at < values; at++) {
      await pause(VALUE_MS, undefined, { signal });
      const goesWrong = attempt === 1 && at === values - 1;
      if (goesWrong && faults.failsOnce) throw new Error('once');
      if (goesWrong && faults.hangsOnce) await pause(3_600_000, undefined, { signal });
      yield { outcome: `${id}/${at}`, ballast };
    }
  } finally {
    record('end');
  }
}

async function onlyValueOf(task, context) {
  for await (const value of valuesOf(task, context)) return value;
}

exposeSolver((task, context) => (task.values > 1 ? valuesOf : onlyValueOf)(task, context), {
  setup(data) {
    host = data;
  },
});
