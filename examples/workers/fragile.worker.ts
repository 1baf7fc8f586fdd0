import process from 'node:process';
import { exposeSolver } from 'rearguard/worker';

/** Simulates a native add-on that crashes on some input. */
export default exposeSolver((picture: string) => {
  if (picture.startsWith('a broken')) process.kill(process.pid, 'SIGSEGV');
  return `resized ${picture}`;
});
