import { setTimeout as sleep } from 'node:timers/promises';
import { exposeSolver } from 'rearguard/worker';

/** Stands in for a compiler. It takes two seconds if the source contains the word "slow". */
export default exposeSolver(async (source: string, { signal }) => {
  if (source.includes('slow')) await sleep(2_000, undefined, { signal });
  return source.toUpperCase();
});
