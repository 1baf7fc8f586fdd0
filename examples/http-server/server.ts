// A small HTTP server that computes in a pool of workers: GET /factors/1001 answers {"of":"1001","primes":["7","11","13"]}.
//   node server.ts [--port N] [--workers N] [--limit SECONDS]
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';
import { createPool, TaskError, type WorkerOf } from 'rearguard';
import type solver from './factor.worker.ts';

const { values: given } = parseArgs({
  options: {
    port: { type: 'string', default: '0' },
    workers: { type: 'string' },
    limit: { type: 'string', default: '10' },
  },
});

const worker: WorkerOf<typeof solver> = new URL('./factor.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: given.workers === undefined ? undefined : Number(given.workers),
});

const server = createServer(async (request, response) => {
  const asked = /^\/factors\/(\d{1,60})$/.exec(request.url ?? '')?.[1];
  if (request.method !== 'GET' || asked === undefined) {
    return answer(response, 400, { error: 'use GET /factors/N, where N is an integer of up to 60 digits' });
  }
  console.log(`factoring ${asked}`);
  try {
    const { of, primes } = await pool.run(BigInt(asked), { signal: abortSignalOf(response) });
    answer(response, 200, { of: `${of}`, primes: primes.map(String) });
  } catch (error) {
    if (response.destroyed) console.log(`cancelled ${asked}: the client has disconnected`);
    else answer(response, statusOf(error), { error: messageOf(error) });
  }
});

/** Returns a signal that is aborted when the client disconnects or the timeout expires. */
function abortSignalOf(response: ServerResponse): AbortSignal {
  const controller = new AbortController();
  const tooLong = new DOMException(`not done within ${given.limit} s`, 'TimeoutError');
  const timer = setTimeout(() => controller.abort(tooLong), Number(given.limit) * 1000);
  response.once('close', () => {
    clearTimeout(timer);
    controller.abort();
  });
  return controller.signal;
}

function answer(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json', ...(closing && { connection: 'close' }) });
  response.end(`${JSON.stringify(body)}\n`);
}

/** A number without prime factors is an error of the client. A lost worker is an error of the server. */
function statusOf(error: unknown): number {
  if (error instanceof TaskError) return error.cause instanceof RangeError ? 422 : 500;
  return error instanceof DOMException && error.name === 'TimeoutError' ? 504 : 500;
}

function messageOf(error: unknown): string {
  if (error instanceof TaskError && error.cause instanceof Error) return error.cause.message;
  return error instanceof Error ? error.message : String(error);
}

let closing = false;

/** Shuts down gracefully: stops accepting connections, answers the open requests, then stops the workers. */
function close(): void {
  closing = true;
  // A request that is still arriving needs the pool, so close it only after the last connection has ended.
  server.close(async () => {
    await pool.close();
    console.log('closed: all requests were answered');
  });
}
process.once('SIGTERM', close).once('SIGINT', close);

server.listen(Number(given.port), '127.0.0.1', () => {
  console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
