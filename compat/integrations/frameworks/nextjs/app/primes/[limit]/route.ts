import { pool } from '../pool';

export async function GET(request: Request, { params }: RouteContext<'/primes/[limit]'>) {
  const { limit } = await params;
  // The signal aborts when the client disconnects, which cancels the task.
  const primes = await pool.run(Number(limit), { signal: request.signal });
  return Response.json({ primes });
}
