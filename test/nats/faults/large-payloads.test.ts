import { natsPool } from 'rearguard/nats';
import { afterEach, expect, it } from 'vitest';
import { until } from '../../support/mission.js';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { hosted, numbers, resultsOf } from '../../support/nats/hosted.js';
import { distributed } from '../../support/nats/runs.js';
import { natsServer } from '../../support/nats/server.js';

const MB = 2 ** 20;

// A server cuts off a client for which too many bytes wait: by default 64 MB.
const server = natsServer({ config: 'max_pending: 16MB' });
expectNoChildLeft();
afterEach(() => expect(server().log.filter((line) => /slow consumer/i.test(line))).toEqual([]));

it.each([64_000, 500_000])('tasks of %i bytes are pulled by bytes, not by count', async (bytes) => {
  const count = Math.floor((40 * MB) / bytes);
  let [taken, mostAhead] = [0, 0];
  const pool$ = natsPool({
    ...hosted(server().url).pool,
    queueBytes: 2 * MB,
    *scheduler() {
      for (const n of numbers(count)) {
        mostAhead = Math.max(mostAhead, n - taken);
        yield { n, ballast: new Uint8Array(bytes) };
      }
    },
    processResult: () => taken++,
  });
  expect(await resultsOf(pool$)).toHaveLength(count);
  expect(mostAhead * bytes).toBeLessThan(10 * MB);
});

it('a host that stands still is not sent more than the server holds for it', async () => {
  const run = distributed(server().url, { tasks: 0, ms: 0 });
  const host = run.host({ concurrency: 64 });
  let thawed: Promise<void> | undefined;
  const pool$ = natsPool({
    connection: server().url,
    name: run.name,
    hostTimeout: 500,
    async *scheduler() {
      yield { n: 0 };
      await until(pool$.status$, ({ done }) => done === 1);
      host.freeze();
      thawed = until(pool$.status$, ({ pulled, workers }) => pulled > 1 && workers[0]?.state === 'lost').then(
        host.thaw,
      );
      for (const n of numbers(80)) yield { n, ballast: new Uint8Array(MB / 2) };
    },
  });
  expect(await resultsOf(pool$)).toHaveLength(81);
  await thawed;
});

it('large results wait for a slow consumer by bytes, not by count', async () => {
  const run = distributed(server().url, { tasks: 0, ms: 0 });
  run.host({ concurrency: 4 });
  let [taken, mostAhead] = [0, 0];
  const pool$ = natsPool({
    connection: server().url,
    name: run.name,
    queueBytes: MB,
    scheduler: numbers(100).map((n) => ({ n, do: 'large', size: MB / 4 })),
    async processResult() {
      // A request for each result makes this consumer slower than the host.
      await (await fetch(`${server().monitor}/varz`)).text();
      mostAhead = Math.max(mostAhead, run.executions().length - ++taken);
    },
  });
  expect(await resultsOf(pool$)).toHaveLength(100);
  expect(mostAhead).toBeLessThan(20);
});
