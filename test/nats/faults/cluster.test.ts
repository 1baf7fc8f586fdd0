import { describe, expect, it } from 'vitest';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { natsCluster } from '../../support/nats/cluster.js';
import { complete, distributed, expectExact, taken } from '../../support/nats/runs.js';

const TASKS = 300;

expectNoChildLeft();

// Each case has its own cluster: a server that comes back after a kill may not report itself healthy for a long time.
describe.each(['RESULTS', 'STATE'])('when the server that leads %s is killed', (kind) => {
  const cluster = natsCluster();

  it('nothing is lost', async () => {
    const run = distributed(cluster().urls.join(','), { tasks: TASKS, ms: 20 });
    run.host();
    run.host();
    const controller = run.controller({ replicas: 3, staysOpen: true });
    await taken(controller, 50);
    const leader = await cluster().leaderOf(`RG_${run.name}_main_${kind}`);
    await leader.kill();
    await complete(controller);
    expect(expectExact(run, TASKS)).toBe(0);
  });
});
