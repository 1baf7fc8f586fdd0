import { describePrimes } from '../describe-primes';

export async function GET(request: Request, { params }: RouteContext<'/primes/[limit]'>) {
  const { limit } = await params;
  // The signal aborts when the client disconnects, which cancels the tasks.
  return new Response(await describePrimes(Number(limit), request.signal));
}
