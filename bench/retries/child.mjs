// Runs one load and prints the measurements: `child.mjs <load> <rearguard or peers> <scale>`.
import pRetry from 'p-retry';
import pThrottle from 'p-throttle';
import { noop } from 'rxjs';
import { report, settle, startClocks } from '../support/measurement.mjs';

const { mapAsync, pullFrom } = await import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/index.js`);

const [load, contestant, scale] = process.argv.slice(2);

const concurrency = 4;
const retry = 3;
const timeout = 5_000;
const rate = { limit: 1e7, interval: 1_000 };
const save = async (value) => value;

function withAllPeers() {
  const attempt = pThrottle(rate)((value) => save(value, { signal: AbortSignal.timeout(timeout) }));
  return (value) => pRetry(() => attempt(value), { retries: retry }).catch(noop);
}

const OPERATORS = {
  rearguard: {
    plain: () => mapAsync(save, { concurrency }),
    retry: () => mapAsync(save, { concurrency, retry }),
    all: () => mapAsync(save, { concurrency, retry, timeout, rate, deadLetters: noop }),
  },
  peers: {
    retry: () => mapAsync((value) => pRetry(() => save(value), { retries: retry }), { concurrency }),
    all: () => mapAsync(withAllPeers(), { concurrency }),
  },
};

const values = Array.from({ length: 100_000 * Number(scale) }, (_, at) => at);
const received = { results: 0, sum: 0 };

await settle();
const readClocks = startClocks();
await pullFrom(values)
  .pipe(OPERATORS[contestant][load]())
  .forEach((value) => {
    received.results++;
    received.sum += value;
  });
report({ ...readClocks(), ...received });
