import type { APIRoute } from 'astro';
import { describePrimes } from '../../describe-primes';

export const GET: APIRoute = async ({ params }) =>
  new Response(await describePrimes(Number(params.limit)));
