import { threadId } from 'node:worker_threads';
import { exposeScheduler } from 'rearguard/worker';

/** Counts in `cells`: 0 tasks made, 1 times that it was closed. */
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
