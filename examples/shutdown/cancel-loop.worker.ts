import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((limit: number, context) => {
  let sum = 0;
  for (let n = 1; n <= limit; n++) {
    if (context.aborted) break; // the pool ignores the incomplete sum
    sum += n;
  }
  return sum;
});
