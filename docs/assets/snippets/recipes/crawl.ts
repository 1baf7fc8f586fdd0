import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import { claim, claims } from '../../../../examples/crawl/claims.js';
import type solver from './page.worker.js';
import { smallSite } from './small-site.js';

const site = await smallSite();
const start = `${site.url}/`;

const claimed = claims(10_000);
claim(claimed, start, -1);

const worker: WorkerOf<typeof solver> = new URL('./page.worker.js', import.meta.url);
const pages$ = workerPool({
  scheduler: [start],
  worker,
  size: 2,
  concurrencyPerWorker: 4,
  rate: { limit: 20, interval: 1_000 },
  timeout: 10_000,
  retry: { count: 2, delay: 500 },
  workerData: claimed,
});

const pages = await lastValueFrom(pages$.pipe(toArray()));
for (const { path, status } of pages.sort((a, b) => a.path.localeCompare(b.path)))
  console.log(status, path);
site.close();
