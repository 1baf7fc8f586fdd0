import { expect, it } from 'vitest';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { natsCluster } from '../../support/nats/cluster.js';
import { complete, distributed, expectExact, taken } from '../../support/nats/runs.js';

const TASKS = 300;

const cluster = natsCluster();
expectNoChildLeft();

it.each(['RESULTS', 'STATE'])('loses nothing when the server that leads %s is killed', async (kind) => {
  await cluster().healthy();
  const run = distributed(cluster().urls.join(','), { tasks: TASKS, ms: 20 });
  run.host();
  run.host();
  const controller = run.controller({ replicas: 3, staysOpen: true });
  await taken(controller, 50);
  const leader = await cluster().leaderOf(`RG_${run.name}_main_${kind}`);
  await leader.kill();
  await complete(controller);
  await leader.start();
  expect(expectExact(run, TASKS)).toBe(0);
});
