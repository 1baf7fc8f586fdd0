import { expect, it } from 'vitest';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { standbyKnown } from '../../support/nats/operator.js';
import { busy, complete, distributed, expectExact, failure, type HostSays, taken } from '../../support/nats/runs.js';
import { natsServer } from '../../support/nats/server.js';

const TASKS = 200;
const MS = 20;

const server = natsServer();
expectNoChildLeft();

it('gives what a killed host had to another', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  const first = run.host();
  const controller = run.controller();
  // A host that starts late may find no task left, so the other one comes second.
  await busy(first);
  run.host();
  await taken(controller, 50);
  await first.kill();
  await complete(controller);
  expectExact(run, TASKS);
});

it('runs again what a host had finished and not stored', async () => {
  const run = distributed(server().url, { tasks: 8, ms: 1_000 });
  const first = run.host();
  const controller = run.controller();
  await busy(first, 8);
  await server().kill();
  await first.message(({ done }: HostSays) => done === 8);
  await first.kill();
  await server().start();
  run.host();
  await complete(controller);
  expect(expectExact(run, 8)).toBe(0);
  expect(run.executions().length).toBeGreaterThan(8);
});

it('does not run again what a host has stored while no controller was there', async () => {
  const run = distributed(server().url, { tasks: 8, ms: 300 });
  const host = run.host();
  const first = run.controller({ staysOpen: true });
  await busy(host, 8);
  await first.kill();
  await host.message(({ done }: HostSays) => done === 8);
  host.send('close');
  await host.exited;
  await complete(run.controller());
  expectExact(run, 8);
});

it('refuses the results of a host that was taken for dead and is not', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  const zombie = run.host();
  const controller = run.controller({ staysOpen: true });
  await taken(controller, 20);
  await busy(zombie, 4);
  zombie.freeze();
  run.host();
  await taken(controller, TASKS);
  zombie.thaw();
  // A host that leaves in order stores what it has.
  zombie.send('close');
  await zombie.exited;
  await complete(controller);
  expect(expectExact(run, TASKS)).toBe(0);
});

it('goes on where it was when the controller is killed and started again', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  run.host();
  run.host();
  // With this `ackWait` no task is given to another host, however slow the machine is.
  const first = run.controller({ ackWait: 600_000 });
  await taken(first, 100);
  await first.kill();
  await complete(run.controller({ ackWait: 600_000 }));
  const again = expectExact(run, TASKS);
  expect(again).toBeLessThan(100);
  expect(run.executions().length).toBe(TASKS);
});

it('goes on when the server is killed and started again', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  run.host();
  run.host();
  const controller = run.controller();
  await taken(controller, 50);
  await server().kill();
  await server().start();
  await complete(controller);
  expect(expectExact(run, TASKS)).toBe(0);
});

it('goes on when everything is killed and started again', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  const all = [run.host(), run.host(), run.controller()] as const;
  await taken(all[2], 100);
  await Promise.all([server().kill(), ...all.map((child) => child.kill())]);
  await server().start();
  run.host();
  await complete(run.controller());
  expectExact(run, TASKS);
});

it('lets a second controller wait, and take over when the first falls silent', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  run.host();
  const patient = { leaseTimeout: 3_000, staysOpen: true };
  const first = run.controller(patient);
  await taken(first, 30);
  const second = run.controller(patient);
  await standbyKnown(server().url, run.name);
  await taken(first, 100);
  expect(run.results().every(({ life }) => life === 1)).toBe(true);
  await first.kill();
  await complete(second);
  expectExact(run, TASKS);
});

it.each(['goes on', 'is over'])(
  'stops a controller that was taken for dead and is not, when the run %s',
  async (when) => {
    const run = distributed(server().url, { tasks: TASKS, ms: MS });
    run.host();
    const first = run.controller();
    await taken(first, 30);
    first.freeze();
    const second = run.controller({ staysOpen: true });
    await (when === 'is over' ? complete(second) : taken(second, 50));
    first.thaw();
    expect(await failure(first)).toMatch(/^ReplacedError/);
    await complete(second);
    expectExact(run, TASKS);
  },
);

it('gives everything back at once when a host leaves in order', async () => {
  const run = distributed(server().url, { tasks: TASKS, ms: MS });
  const first = run.host();
  // With this `ackWait` no task of a dead host would come back during the test.
  const controller = run.controller({ ackWait: 600_000 });
  await taken(controller, 50);
  first.send('close');
  run.host();
  await complete(controller);
  expect(await first.exited).toEqual({ code: 0, signal: null });
  expect(expectExact(run, TASKS)).toBe(0);
  expect(run.executions().length).toBe(TASKS);
});
