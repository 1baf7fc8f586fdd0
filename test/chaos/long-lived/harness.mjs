// A harness is a running pool of four threads or processes, together with the controls that inject its faults.
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { firstValueFrom } from 'rxjs';
import { createPool } from '../../../dist/node/index.js';

export const KINDS = ['threads', 'processes'];
export const SIZE = 4;

const WORKER = new URL('./faulty.worker.mjs', import.meta.url);
const DEPLOYED = 'deployed.worker.mjs';

/**
 * @param {'threads' | 'processes'} kind
 * @param {ReturnType<typeof import('./random.mjs').createRandom>} random chooses the options
 */
export async function createHarness(kind, random) {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-long-lived-'));
  const shape = { concurrencyPerWorker: random.pick(1, 1, 2) };
  const options = {
    concurrencyPerWorker: shape.concurrencyPerWorker,
    recycle: { onErrors: ['ERR_CORRUPT'] },
    execArgv: [],
  };
  const deploy = (code = '') => {
    // A worker that is starting must not read half a file.
    writeFileSync(join(folder, 'next'), `export { default } from '${WORKER}'; ${code}`);
    renameSync(join(folder, 'next'), join(folder, DEPLOYED));
  };
  deploy();
  const started = await startPool({ kind, folder, options });
  const harness = {
    ...started,
    kind,
    shape,
    /** The latest status of the pool. */
    status: undefined,
    /** What the callers have seen. */
    tally: { calls: 0, done: 0, failed: 0 },
    /** Writes the worker file, with additional code. */
    deploy,
    beginOutage: () => writeFileSync(join(folder, 'outage'), ''),
    /** Ends the outage. Broken workers stay broken. */
    repair: () => rmSync(join(folder, 'outage'), { force: true }),
    /** @param {'close' | 'terminate'} how */
    async end(how) {
      try {
        await started.pool[how]();
      } finally {
        watching.unsubscribe();
        rmSync(folder, { recursive: true, force: true });
      }
    },
  };
  const watching = started.pool.status$.subscribe((status) => (harness.status = status));
  return harness;
}

async function startPool({ kind, folder, options }) {
  const isolation = kind === 'threads' ? 'thread' : 'process';
  const pool = createPool(pathToFileURL(join(folder, DEPLOYED)), {
    ...options,
    size: SIZE,
    isolation,
    workerData: { folder },
  });
  await pool.waitUntilReady();
  return { pool, resize: (size) => pool.resize(size), lostWorkers: async () => (await now(pool)).lostWorkers };
}

const now = ({ status$ }) => firstValueFrom(status$);
