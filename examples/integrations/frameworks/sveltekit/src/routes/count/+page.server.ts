import { describePrimes } from '../../lib/server/describe-primes';

export const actions = {
  async default({ request }) {
    const form = await request.formData();
    return { description: await describePrimes(Number(form.get('limit'))) };
  },
};
