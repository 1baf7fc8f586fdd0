import { natsPool, serveWorkers } from 'rearguard/nats';
import { lastValueFrom, toArray } from 'rxjs';
import { expect, it } from 'vitest';
import { fixture } from '../support/mission.js';
import { natsServer } from '../support/nats/server.js';

const server = natsServer();

it.each(['thread', 'process'] as const)(
  'typed arrays come back from a %s with buffers of their own',
  async (isolation) => {
    const options = { connection: server().url, name: isolation };
    const whole = Buffer.alloc(3e6, 'some bytes');
    const views = [16, 1_000, 20_000, 20_000, 600_000, 2_500_000].map((size, at) => whole.subarray(at, at + size));
    const scheduler = (from: number) => views.slice(from).map((value) => ({ do: 'echo', value }));
    // Tasks are given back and sent again.
    const recycle = { afterTasks: 3 };
    const host = serveWorkers({ ...options, worker: fixture('any.worker.mjs'), size: 1, isolation, recycle });
    const results = await lastValueFrom(
      natsPool<unknown, Uint8Array>({ ...options, scheduler, ordered: true, batch: 4 }).pipe(toArray()),
    );
    await host.close();
    expect(results.map(({ buffer }, at) => views[at]?.equals(Buffer.from(buffer)))).toEqual(views.map(() => true));
  },
);
