// Replaces the worker in the guide. It logs each execution, and waits while the file `hold` exists.
import { appendFileSync, existsSync, openSync } from 'node:fs';
import { exposeSolver } from 'rearguard/worker';

const log = openSync('executions', 'a');
const isHeld = existsSync('hold');
const cell = new Int32Array(new SharedArrayBuffer(4));

export default exposeSolver(({ id, text }: { id: number; text: string }) => {
  appendFileSync(log, `${id}\n`);
  // Some tasks take a moment, so that a signal finds tasks that run and tasks that wait.
  if (id % 25 === 0) Atomics.wait(cell, 0, 0, 5);
  while (isHeld && existsSync('hold')) Atomics.wait(cell, 0, 0, 5);
  return { id, words: text.split(' ').length };
});
