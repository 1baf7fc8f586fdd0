import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { exposeSolver } from 'rearguard/worker';

const run = promisify(execFile);

export default exposeSolver(async ([program, ...args]: [string, ...string[]], { signal }) => {
  const { stdout } = await run(program, args, { signal });
  return stdout.trim();
});
