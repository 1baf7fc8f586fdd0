import { exposeSolver } from 'rearguard/worker';

/** Counts in a loop that never returns to the event loop. Only the cooperative one stops when its task is aborted. */
export default exposeSolver((kind: 'cooperative' | 'endless' | 'short', context) => {
  let count = 0;
  while (kind !== 'short') {
    count++;
    if (kind === 'cooperative' && context.aborted) break;
  }
  return count;
});
