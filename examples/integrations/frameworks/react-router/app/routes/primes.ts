import { describePrimes } from '../describe-primes';
import type { Route } from './+types/primes';

export async function loader({ params }: Route.LoaderArgs) {
  return new Response(await describePrimes(Number(params.limit)));
}
