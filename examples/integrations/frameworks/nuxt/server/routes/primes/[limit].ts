import { describePrimes } from '../../describe-primes';

export default defineEventHandler((event) =>
  describePrimes(Number(getRouterParam(event, 'limit'))),
);
