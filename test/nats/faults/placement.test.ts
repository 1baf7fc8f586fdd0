import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { natsCluster } from '../../support/nats/cluster.js';
import { complete, distributed, expectExact, taken } from '../../support/nats/runs.js';

/** Error code of the server. */
const NO_PEERS = 10005;

const cluster = natsCluster();
expectNoChildLeft();

it('begins although a server for the replicas is away at first', async () => {
  const [away, ...others] = cluster().nodes;
  await away?.stop();
  const nc = await connect({ servers: others.map(({ url }) => url) });
  onTestFinished(() => nc.close());
  const jsm = await jetstreamManager(nc, { checkAPI: false });
  let probes = 0;
  // Wait until the others have noticed. Then 2.10 refuses three replicas, and 2.15 places one on the absent server.
  await vi.waitUntil(
    async () => {
      const name = `probe-${++probes}`;
      const answer = await jsm.streams.add({ name, subjects: [name], num_replicas: 3 }).catch((error) => error);
      return answer.code === NO_PEERS || (!nc.info?.version.startsWith('2.10.') && answer.created !== undefined);
    },
    { timeout: 30_000 },
  );
  const run = distributed(cluster().urls.join(','), { tasks: 10, ms: 1 });
  const refused = new Promise<void>((resolve) => {
    nc.subscribe('$JS.EVENT.ADVISORY.API', {
      callback: (_, message) => {
        const advisory = message.string();
        if (advisory.includes(run.name) && advisory.includes(`${NO_PEERS}`)) resolve();
      },
    });
  });
  run.host();
  const controller = run.controller({ replicas: 3 });
  await Promise.race([refused, taken(controller, 10)]);
  await away?.start();
  await complete(controller);
  expect(expectExact(run, 10)).toBe(0);
});
