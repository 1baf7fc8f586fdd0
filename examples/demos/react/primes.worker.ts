import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((limit: number) => {
  if (limit < 0) throw new RangeError('the limit must not be negative');
  let primes = 0;
  for (let n = 2; n < limit; n++) if (isPrime(n)) primes++;
  return primes;
});

function isPrime(n: number): boolean {
  for (let d = 2; d * d <= n; d++) if (n % d === 0) return false;
  return true;
}
