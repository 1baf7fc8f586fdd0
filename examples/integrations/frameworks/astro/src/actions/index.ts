import { defineAction } from 'astro:actions';
import { describePrimes } from '../describe-primes';

export const server = {
  count: defineAction({
    accept: 'form',
    handler: (form) => describePrimes(Number(form.get('limit'))),
  }),
};
