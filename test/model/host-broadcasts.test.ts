import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { type Chore, type Fleet, pass, settle, warnings, withFleet } from '../support/fleet/fleet.js';

/** Starts a host that has a new worker after each task. Returns what its workers hear. */
function listeningHost(fleet: Fleet): unknown[] {
  const heard: unknown[] = [];
  const onBroadcast = (message: unknown): void => {
    if (message === 'bad') throw new Error('no such setting');
    heard.push(message);
  };
  fleet.host({
    worker: inlineWorker(({ name }: Chore) => name, { onBroadcast }),
    recycle: { afterTasks: 1, overlap: false },
  });
  return heard;
}

describe('broadcasts', () => {
  it('do not reach a worker again when its host comes back', () =>
    withFleet(async (fleet) => {
      const heard = listeningHost(fleet);
      const pool = fleet.open();
      pool.broadcast('a');
      await pass(100);
      fleet.nats.host('h0').cutOff(20_000);
      pool.broadcast('b');
      await pass(30_000);
      expect(heard).toEqual(['a', 'b']);
    }));

  it.each([
    ['close', 100],
    ['kill', 620_000],
  ] as const)('are kept for new workers only while their pool lives: %s', (end, ms) =>
    withFleet(async (fleet) => {
      const heard = listeningHost(fleet);
      const [leaving, staying] = [fleet.open(), fleet.open()];
      leaving.broadcast('leaves');
      staying.broadcast('stays');
      await pass(100);
      staying.cutOff(20_000);
      await pass(30_000);
      void leaving[end]();
      await pass(ms);
      heard.length = 0;
      await settle(
        'a new worker has begun',
        ['a', 'b'].map((name) => staying.run({ name })),
      );
      expect(new Set(heard)).toEqual(new Set(['stays']));
    }),
  );

  it.each([1, 200_000])('of %i bytes arrive although their pool is closed at once', (length) =>
    withFleet(
      async (fleet) => {
        const heard = listeningHost(fleet);
        const pool = fleet.open();
        await pass(100);
        pool.broadcast(' '.repeat(length));
        await settle('the pool is closed', [pool.close()]);
        expect(heard.length).toBe(1);
      },
      { delay: 5 },
    ),
  );

  it('are refused at once if they are too large, although there is no host yet', () =>
    withFleet(async (fleet) => {
      expect(() => fleet.open().broadcast(new Uint8Array(2 ** 27))).toThrow(RangeError);
    }));

  it('do not fail a pool that may not be to blame', () =>
    withFleet(async (fleet) => {
      warnings();
      listeningHost(fleet);
      const [sender, other] = [fleet.open(), fleet.open()];
      other.broadcast('good');
      await pass(100);
      sender.broadcast('bad');
      await pass(1_000);
      await settle('the sender is closed', [sender.close()]);
      listeningHost(fleet);
      expect(await settle('a new host has answered', [other.run({ name: 'b' })])).toMatchObject([{ value: 'b' }]);
    }));

  it('fail their pool if they end every host, and other pools are told why', () =>
    withFleet(async (fleet) => {
      const told = warnings();
      listeningHost(fleet);
      listeningHost(fleet);
      const [sender, other] = [fleet.open(), fleet.open()];
      await pass(100);
      sender.broadcast('bad');
      const call = sender.run({ name: 'a' });
      await settle('the call has ended', [call]);
      await expect(call).rejects.toMatchObject({
        name: 'SpawnError',
        message: expect.stringContaining('no such setting'),
      });
      expect(`${told}`).toMatch(/host h1 .*failed in onBroadcast/);
      listeningHost(fleet);
      expect(await settle('a new host has answered', [other.run({ name: 'b' })])).toMatchObject([{ value: 'b' }]);
    }));
});
