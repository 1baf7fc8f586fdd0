import { expect, it, onTestFinished } from 'vitest';
import { InlineConnection } from '../../src/addons/testing/nats/inline-connection.js';
import { chores, pass, settle, sleep, warnings, withFleet } from '../support/fleet/fleet.js';
import { latest } from '../support/mission.js';

/** All that controllers publish and store goes through one line. */
function throttleControllers(bytesPerMs: number): void {
  const { prototype } = InlineConnection;
  const { publish, stream } = prototype;
  onTestFinished(() => void Object.assign(prototype, { publish, stream }));
  let freeAt = 0;
  const inTurn = ({ client }: InlineConnection, { length }: Uint8Array, send: () => void): void => {
    if (client.role === 'host') return send();
    freeAt = Math.max(freeAt, Date.now()) + Math.ceil(length / bytesPerMs);
    void sleep(freeAt - Date.now()).then(send);
  };
  prototype.publish = function (subject, bytes) {
    inTurn(this, bytes, () => publish.call(this, subject, bytes));
  };
  prototype.stream = function (...names) {
    const real = stream.apply(this, names);
    return { ...real, append: (bytes, ...rest) => inTurn(this, bytes, () => real.append(bytes, ...rest)) };
  };
}

it('on a slow line, large tasks do not hold up the signs of life of a controller', () =>
  withFleet(async (fleet) => {
    throttleControllers(200);
    const tasks = chores(4, { ms: 20_000, padding: ' '.repeat(1e6) });
    for (const _ of tasks) fleet.host();
    const pool = fleet.open();
    await pass(1_000);
    await settle(
      'the calls have ended',
      tasks.map((task) => pool.run(task)),
    );
    expect(latest(pool.status$)).toMatchObject({ done: 4, lostWorkers: 0 });
    // The bytes alone take 20 s.
    expect(fleet.executions.at(-1)?.from).toBeLessThan(23_000);
  }));

it('a line that is too slow for the lease gives a warning', () =>
  withFleet(
    async (fleet) => {
      const told = warnings();
      fleet.run(chores(1), { leaseTimeout: 1_000 });
      await pass(20_000);
      expect(told).toHaveLength(1);
      expect(`${told}`).toContain('raise leaseTimeout');
    },
    { delay: 400 },
  ));
