// `rearguard run --status-port`: answers health probes, and reports the status of the pool.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Pool } from '../../pool-api.js';
import { UsageError } from '../flags.js';
import type { RunArguments } from './run-arguments.js';

type WatchedPool = Pick<Pool<unknown, unknown>, 'status' | 'status$' | 'quorum$'>;

/** Listens until the pool has stopped. @throws UsageError: the address cannot be used. */
export async function serveStatus(pool: WatchedPool, args: RunArguments): Promise<void> {
  const port = args['status-port'];
  const host = args['status-host'] || '127.0.0.1';
  // With `--queue` or `--serve`, being ready includes reaching NATS. Other runs must not load its optional client.
  const nats = (args.queue ?? args.serve) && (await import('../../nats/fetch-loop.js'));
  const hasWorker = watchWorkers(pool);
  const answer = (path: string | undefined): [code: number, body: object] => {
    if (path === '/livez') return [200, { live: true }];
    if (path === '/status') {
      const { status } = pool;
      // The phase is also `draining` once the input is read, but an operator takes that word for a shutdown.
      return [200, status.phase === 'draining' && !status.closing ? { ...status, phase: 'running' } : status];
    }
    if (path !== '/readyz') return [404, { error: 'the path must be /livez, /readyz or /status' }];
    const ready = !pool.status.closing && hasWorker() && (!nats || nats.canFetch());
    return [ready ? 200 : 503, { ready }];
  };
  const server = createServer(({ method, url }, response) => {
    const isRead = method === 'GET' || method === 'HEAD';
    const [code, body] = isRead ? answer(url?.split('?')[0]) : [405, { error: 'the method must be GET or HEAD' }];
    response.writeHead(code, { 'content-type': 'application/json', allow: 'GET, HEAD' }).end(JSON.stringify(body));
  });
  await once(server.unref().listen(port, host), 'listening').catch(({ message }: Error) => {
    throw new UsageError(`--status-port: cannot listen on port ${port} of ${host}: ${message}`);
  });
  // An IPv6 address needs brackets in a URL. The port is read back, because for port 0 the system chooses one.
  const address = `${host.includes(':') ? `[${host}]` : host}:${(server.address() as AddressInfo).port}`;
  process.stderr.write(`rearguard run: status at http://${address}/status\n`);
  // `status$` ends when the pool has stopped, which runs this teardown.
  pool.status$.subscribe().add(() => server.close().closeAllConnections());
}

/**
 * Returns a function that tells whether the pool has a worker, for `/readyz`. A worker that is still starting counts
 * too, or each replacement by `--recycle` could make the probe fail briefly. But at first, and after a failed start,
 * starting workers count only once a worker has loaded successfully.
 */
function watchWorkers({ quorum$ }: WatchedPool): () => boolean {
  let states: string[] = [];
  /** Whether a worker has loaded since the last failed start, so that one that is starting can be expected to load. */
  let canStart = false;
  const isServing = (): boolean => states.includes('idle') || states.includes('busy');
  // `quorum$` reports the members of the pool, which include its workers, as their states change.
  quorum$.subscribe(({ members }) => {
    const wasServing = isServing();
    states = members.filter(({ kind }) => kind === 'worker').map(({ state }) => state);
    // A loss while no worker was serving is a failed start. The crash of a serving worker is not.
    if (isServing()) canStart = true;
    else if (!wasServing && states.includes('lost')) canStart = false;
  });
  return () => isServing() || (canStart && states.includes('starting'));
}
