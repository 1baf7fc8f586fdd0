// `rearguard run --status-port`: answers health probes, and reports the status of the pool.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { PoolStatus } from '../pool-api.js';
import type { Watchable } from '../terminal/show-progress.js';
import { UsageError } from './flags.js';
import type { RunArguments } from './run-arguments.js';

/** Listens until the pool has stopped. @throws UsageError: the address cannot be used. */
export async function serveStatus(pool: Watchable & { status: PoolStatus }, args: RunArguments): Promise<void> {
  const { statusPort: port, statusHost: host } = args;
  const nats = (args.queue ?? args.serve) && (await import('../nats/fetch-loop.js'));
  const answer = (path: string | undefined): [code: number, body: object] => {
    if (path === '/livez') return [200, { live: true }];
    if (path === '/status') return [200, pool.status];
    if (path !== '/readyz') return [404, { error: 'the path must be /livez, /readyz or /status' }];
    const ready = isWorking(pool.status) && (!nats || nats.canFetch());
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
  const address = `${host.includes(':') ? `[${host}]` : host}:${(server.address() as AddressInfo).port}`;
  process.stderr.write(`rearguard run: status at http://${address}/status\n`);
  pool.status$.subscribe().add(() => server.close().closeAllConnections());
}

/** A replacement for a worker counts while it starts, or `--recycle` would make the probe flap. */
const isWorking = ({ closing, workers, done }: PoolStatus): boolean =>
  !closing && workers.some(({ state }) => state === 'idle' || state === 'busy' || (state === 'starting' && done > 0));
