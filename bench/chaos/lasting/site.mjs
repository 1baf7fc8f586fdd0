// An open pool of four workers, as threads, as processes or on hosts, and the switches for its faults.
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { filter, firstValueFrom } from 'rxjs';
import { openPool } from '../../../dist/node/index.js';
import { openNatsPool, serveWorkers } from '../../../dist/node/nats.js';
import { startNatsServer } from '../../../scripts/nats-server.mjs';

export const KINDS = ['threads', 'processes', 'hosts'];
export const SIZE = 4;

const WORKER = new URL('./lasting.worker.mjs', import.meta.url);

/**
 * @param {'threads' | 'processes' | 'hosts'} kind
 * @param {ReturnType<typeof import('./dice.mjs').diceOf>} dice chooses the options
 */
export async function openSite(kind, dice) {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-lasting-'));
  const shape = { concurrency: dice.pick(1, 1, 2), batch: dice.pick('auto', 'auto', 1, 8) };
  if (kind === 'hosts') shape.workersPerHost = dice.pick(1, 2);
  const options = { concurrency: shape.concurrency, recycle: { onErrors: ['ESPOILED'] }, execArgv: [] };
  const crew = await (kind === 'hosts' ? onHosts : onThisMachine)({ kind, folder, shape, options });
  const site = {
    ...crew,
    kind,
    shape,
    /** The latest status of the pool. */
    status: undefined,
    /** What the callers have seen. */
    tally: { calls: 0, done: 0, failed: 0 },
    beginOutage: () => writeFileSync(join(folder, 'outage'), ''),
    /** Ends the outage and cures the hosts. Sick workers stay sick. */
    repair() {
      for (const name of readdirSync(folder)) if (!name.startsWith('due-')) rmSync(join(folder, name));
    },
    /** @param {'close' | 'terminate'} how */
    async end(how) {
      try {
        await crew.pool[how]();
      } finally {
        watching.unsubscribe();
        await crew.release?.(how);
        rmSync(folder, { recursive: true, force: true });
      }
    },
  };
  const watching = crew.pool.status$.subscribe((status) => (site.status = status));
  return site;
}

async function onThisMachine({ kind, folder, shape, options }) {
  const isolation = kind === 'threads' ? 'thread' : 'process';
  const pool = openPool(WORKER, { ...options, size: SIZE, isolation, batch: shape.batch, setupData: { folder } });
  await pool.ready;
  return { pool, resize: (size) => pool.resize(size), lostWorkers: async () => (await now(pool)).lostWorkers };
}

/** The server is real. The hosts share this process, so that the soak measures them too. */
async function onHosts({ folder, shape, options }) {
  const server = await startNatsServer();
  const where = { connection: server.url, name: 'lasting' };
  const hosts = [];
  let started = 0;
  const join = () => {
    const host = `host-${started++}`;
    const size = shape.workersPerHost;
    hosts.push(serveWorkers({ ...where, ...options, worker: WORKER, host, size, setupData: { folder, host } }));
    return firstValueFrom(hosts.at(-1).status$.pipe(filter(({ phase }) => phase !== 'connecting')));
  };
  /** Hosts join, or the oldest leave. */
  const resize = (size) => {
    const count = Math.ceil(size / shape.workersPerHost);
    const leaving = hosts.splice(0, hosts.length - count).map((host) => host.close());
    return Promise.all([...leaving, ...Array.from({ length: count - hosts.length }, join)]);
  };
  await resize(SIZE);
  return {
    pool: openNatsPool({ ...where, batch: shape.batch }),
    resize,
    lostWorkers: async () => (await Promise.all(hosts.map(now))).reduce((sum, each) => sum + each.lostWorkers, 0),
    release: (how) => Promise.all(hosts.map((host) => host[how]())).finally(() => server.close()),
  };
}

const now = ({ status$ }) => firstValueFrom(status$);
