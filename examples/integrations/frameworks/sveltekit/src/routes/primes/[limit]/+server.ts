import { describePrimes } from '../../../lib/server/describe-primes';

export async function GET({ params }) {
  return new Response(await describePrimes(Number(params.limit)));
}
