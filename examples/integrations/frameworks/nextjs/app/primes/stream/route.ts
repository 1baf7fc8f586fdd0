import * as web from 'node:stream/web';
import { pullFrom, solveWith } from 'rearguard';
import { pool } from '../pool';

function* limits() {
  for (let limit = 1_000; ; limit += 1_000) yield limit;
}

/** Sends a line for each result, as fast as the client reads, until it disconnects. */
export function GET() {
  const lines = pullFrom(
    pullFrom(limits).pipe(
      solveWith(pool, {
        ordered: true,
        processResult: (primes, limit) => `${primes} primes below ${limit}\n`,
      }),
    ),
  );
  // TypeScript's types of the global `ReadableStream` do not have `from` yet.
  const body = web.ReadableStream.from(lines) as ReadableStream<string>;
  return new Response(body.pipeThrough(new TextEncoderStream()));
}
