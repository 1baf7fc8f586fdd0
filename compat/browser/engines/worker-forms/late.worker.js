import { exposeSolver } from 'rearguard/worker';
import { double } from './double.js';

// The pool inspects the script of a worker that has ignored about 25 messages.
await new Promise((resolve) => {
  let ignored = 0;
  self.addEventListener('message', () => ++ignored === 75 && resolve());
});

export default exposeSolver(double);
