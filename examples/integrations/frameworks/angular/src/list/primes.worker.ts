import { exposeSolver } from 'rearguard/worker';

/** Counts the primes below a limit. It is slow on purpose, and stops when the task is aborted. */
export default exposeSolver((limit: number, context) => {
  let primes = 0;
  for (let number = 2; number < limit && !context.aborted; number++) {
    let divisor = 2;
    while (divisor * divisor <= number && number % divisor !== 0) divisor++;
    if (divisor * divisor > number) primes++;
  }
  return primes;
});
