import { VirtualTimeScheduler } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { keepStream } from '../../../src/addons/nats/controller/keep-stream.js';
import { Timers } from '../../../src/addons/nats/protocol/timers.js';
import type { BrokerStream, StreamFault, StreamInfo } from '../../../src/base/contract/broker.js';

it.each<[StreamFault, number[], number]>([
  [{ kind: 'refused', message: 'replicas > 1 not supported in non-clustered mode' }, [3, 1], 0],
  [{ kind: 'unavailable', message: 'no suitable peers for placement, peer offline' }, [3, 1], 1],
  [{ kind: 'unavailable', message: 'the server does not answer' }, [3], 0],
])('a stream of a pool gets one copy only if three cannot be had, and a cluster warns: %j', (fault, tried, warned) => {
  const create = vi.fn<BrokerStream['create']>(({ replicas }, reply) =>
    replicas > 1 ? reply(fault) : reply(undefined, {} as StreamInfo),
  );
  const warn = vi.fn();
  keepStream({ create } as unknown as BrokerStream, new Timers(new VirtualTimeScheduler()), warn, () => undefined);
  expect(create.mock.calls.map(([{ replicas }]) => replicas)).toEqual(tried);
  expect(warn).toHaveBeenCalledTimes(warned);
});
