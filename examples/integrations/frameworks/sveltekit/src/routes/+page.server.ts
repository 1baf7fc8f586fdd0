import { describePrimes } from '../lib/server/describe-primes';

export async function load({ url }) {
  return { description: await describePrimes(Number(url.searchParams.get('limit') ?? 100)) };
}
