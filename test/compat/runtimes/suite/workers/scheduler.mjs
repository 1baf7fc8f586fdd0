import { threadId } from 'node:worker_threads';
import { exposeScheduler } from 'rearguard/worker';

/** Cell 0 counts the tasks produced, and cell 1 counts how often the scheduler was closed. */
export default exposeScheduler(function* ({ cells, to, failing }) {
  try {
    for (let n = 0; n < to; n++) {
      Atomics.add(cells, 0, 1);
      yield { do: 'echo', value: { n, madeIn: threadId } };
    }
    if (failing) throw new RangeError('the list is torn');
  } finally {
    Atomics.add(cells, 1, 1);
  }
});
