import { fileURLToPath } from 'node:url';
import { shortPath } from '../../monitor/report/error-location.js';
import { STDIN } from './input-files.js';
import type { RunArguments } from './run-arguments.js';

/** Names the job and its input, for a report. Reports get shared, so server addresses and credentials are omitted. */
export function titleOf({ worker, files, queue, solver }: RunArguments): { job: string; input: string } {
  const name = shortPath(fileURLToPath(worker));
  return {
    job: solver === undefined ? name : `${name}, solver ${solver}`,
    input: queue
      ? `the queue ${queue.name}`
      : files.map((file) => (file === STDIN ? 'standard input' : file)).join(', '),
  };
}
