import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import beside from 'beside';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((task) => {
  if (task === 'fail') throw new Error('failed');
  return [task, beside, basename(fileURLToPath(import.meta.url))];
});
