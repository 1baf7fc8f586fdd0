import { writeFile } from 'node:fs/promises';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((path: string) => {
  void writeFile(path, 'notes'); // the mistake: this needs an await
  return 'done';
});
