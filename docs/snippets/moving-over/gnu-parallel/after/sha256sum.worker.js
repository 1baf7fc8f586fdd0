import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { exposeSolver } from 'rearguard/worker';

const run = promisify(execFile);

export default exposeSolver(async (file, { signal }) => {
  const { stdout } = await run('sha256sum', [file], { signal });
  return stdout.trim();
});
