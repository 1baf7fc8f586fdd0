// A host of rearguard: a crew of threads that serves the runs. It reports each time that it begins to wait.
import { distinctUntilChanged, filter, map } from 'rxjs';
import { importBuilt } from './build.mjs';

const { build, url, slots, host, ledger } = JSON.parse(process.argv[2]);
process.env.BENCH_BUILD = build;
const { serveWorkers } = await importBuilt(build, 'nats');

const serving = serveWorkers({
  connection: url,
  name: 'bench',
  host: `host-${host}`,
  worker: new URL('./solve.worker.mjs', import.meta.url),
  size: slots,
  setupData: { host, ledger },
});
serving.status$
  .pipe(
    map(({ phase }) => phase),
    distinctUntilChanged(),
    filter((phase) => phase === 'waiting'),
  )
  .subscribe(() => process.send('waiting'));
await serving.closed;
process.disconnect();
