// Does what a task of workload.mjs says, and records when each attempt begins and ends.
import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';

let host;

async function* valuesOf({ id, key, values, children = [], ballast, ...faults }, context) {
  const { attempt, signal } = context;
  appendFileSync(host.attempts, `begin ${host.name} ${id} ${key}\n`);
  try {
    if (faults.fails) throw new Error('for good');
    for (const child of children) context.enqueue({ ...child, ballast });
    for (let at = 0; at < values; at++) {
      if (host.ms > 0) await pause(host.ms, undefined, { signal });
      const goesWrong = attempt === 1 && at === values - 1;
      if (goesWrong && faults.failsOnce) throw new Error('once');
      if (goesWrong && faults.hangsOnce) await pause(3_600_000, undefined, { signal });
      yield { outcome: `${id}/${at}`, ballast };
    }
  } finally {
    appendFileSync(host.attempts, `end ${host.name} ${id} ${key}\n`);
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
