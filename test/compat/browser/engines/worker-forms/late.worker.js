import { exposeSolver } from 'rearguard/worker';
import { double } from './double.js';

// The script misses the pool's first messages.
await new Promise((resolve) => {
  let ignored = 0;
  self.addEventListener('message', () => ++ignored === 5 && resolve());
});

export default exposeSolver(double);
