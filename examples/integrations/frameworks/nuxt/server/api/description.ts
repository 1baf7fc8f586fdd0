import { describePrimes } from '../describe-primes';

export default defineEventHandler((event) => describePrimes(Number(getQuery(event).limit ?? 100)));
