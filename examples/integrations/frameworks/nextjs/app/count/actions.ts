'use server';

import { describePrimes } from '../primes/describe-primes';

export async function count(_previous: string, form: FormData) {
  return describePrimes(Number(form.get('limit')));
}
