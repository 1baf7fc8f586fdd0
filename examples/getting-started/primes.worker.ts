import { exposeSolver } from 'rearguard/worker';

function isPrime(n: number) {
  for (let d = 2; d * d <= n; d++) if (n % d === 0) return false;
  return true;
}

export default exposeSolver((limit: number) => {
  if (limit < 0) throw new RangeError('limit must not be negative');
  let count = 0;
  for (let n = 2; n < limit; n++) if (isPrime(n)) count++;
  return { limit, count };
});
