import { expect, it } from 'vitest';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { operator, streamsOf } from '../../support/nats/operator.js';
import { complete, distributed, expectExact, failure, taken } from '../../support/nats/runs.js';
import { natsServer } from '../../support/nats/server.js';

const TASKS = 100;

const server = natsServer();
expectNoChildLeft();

async function running(options: object = { leaseTimeout: 3_000 }) {
  const run = distributed(server().url, { tasks: TASKS, ms: 20 });
  const host = run.host();
  const controller = run.controller({ ...options, staysOpen: true });
  const manager = await operator(server().url);
  await taken(controller, 20);
  return { run, host, controller, manager, stream: (kind: string) => `RG_${run.name}_main_${kind}` };
}

it.each([[['RESULTS']], [['STATE']], [['RESULTS', 'STATE']]])(
  'without %j, controller and host fail and name the stream',
  async (kinds) => {
    const { run, host, controller, manager, stream } = await running();
    await Promise.all(kinds.map((kind) => manager.streams.delete(stream(kind))));
    for (const child of [controller, host])
      expect(await failure(child)).toMatch(
        new RegExp(`^RunDeletedError: the stream (${kinds.map(stream).join('|')}) `),
      );
    expect(await streamsOf(server().url, run.name)).toEqual([]);
  },
);

it('a consumer that was deleted is made again', async () => {
  const { run, controller, manager, stream } = await running();
  const [consumer] = await manager.consumers.list(stream('RESULTS')).next();
  await manager.consumers.delete(stream('RESULTS'), consumer?.name ?? '');
  await complete(controller);
  expect(expectExact(run, TASKS)).toBe(0);
});

it.each(['purged', 'deleted singly'])('the run fails if results that it has not read are %s', async (how) => {
  const run = distributed(server().url, { tasks: 100_000, ms: 100 });
  run.host();
  const controller = run.controller({ leaseTimeout: 10_000, ackWait: 60_000 });
  const manager = await operator(server().url);
  const stream = `RG_${run.name}_main_RESULTS`;
  await taken(controller, 10);
  controller.freeze();
  for await (const { name } of manager.consumers.list(stream)) await manager.consumers.delete(stream, name);
  // These stand for answers before, in and after the gap.
  const answer = () => manager.jetstream().publish(`rg.${run.name}.results.main`, 'answer');
  await answer();
  const { seq } = await answer();
  await (how === 'purged' ? manager.streams.purge(stream) : manager.streams.deleteMessage(stream, seq));
  await answer();
  controller.thaw();
  expect(await failure(controller)).toMatch(/^RunDeletedError: .*RESULTS/);
});

it('results that are deleted between two controllers are made again', async () => {
  const { run, controller, manager, stream } = await running({});
  await controller.kill();
  await manager.streams.delete(stream('RESULTS'));
  await complete(run.controller());
  expectExact(run, TASKS);
});
