import { exposeSolver } from 'rearguard/worker';

function isPrime(n: number): boolean {
  for (let d = 2; d * d <= n; d++) if (n % d === 0) return false;
  return n > 1;
}

/** Counts the primes in the range of 1,000 numbers that starts at `from`. */
export default exposeSolver((from: number) => {
  let count = 0;
  for (let n = from; n < from + 1_000; n++) if (isPrime(n)) count++;
  return count;
});
