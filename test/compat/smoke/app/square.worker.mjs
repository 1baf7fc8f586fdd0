// Squares `n`, after any fault that the task asks for. Notes each run in the file `log`.
import { appendFileSync } from 'node:fs';
import { exposeSolver } from 'rearguard/worker';

exposeSolver(({ n, fault, log }, { attempt }) => {
  if (log) appendFileSync(log, `${n}\n`);
  if (fault === 'throw') throw new RangeError(`${n} is out of range`);
  if (fault === 'exit' && attempt === 1) process.exit(3);
  if (fault === 'kill' && attempt === 1) process.kill(process.pid, 'SIGKILL');
  while (fault === 'hang');
  return n * n;
});
