import { asapScheduler } from 'rxjs';
import { latestInnersOf, observeInners } from '../base/interop/rxjs-internals.js';
import type { Connection, Link } from '../base/types/pipeline.js';
import { bufferedBytes, SOFT_LIMIT_BYTES, SoftLimit } from './backpressure.js';
import { emittingProducer } from './call-stack.js';
import { branchesOf, chainFrom, headsOf } from './subscriber-chain.js';

const LIMIT: unique symbol = Symbol('queue limit');
const MAX_QUEUED = 64;
const STALLED = {
  code: 'REARGUARD_CONCAT_MAP_BUFFERING',
  message:
    'concatMap or mergeMap has a long queue, and has not started a value for seconds. Its upstream was resumed to avoid a deadlock, ' +
    'so more values are buffered in memory. For strict backpressure, use mapAsync instead.',
};

/** Returns a limit for the queue of each `concatMap` or `mergeMap` in a chain. They are recognized only while busy. */
export function mergeMapLimits(chain: readonly (Link & { [LIMIT]?: SoftLimit })[], isLossy: boolean): SoftLimit[] {
  return chain.flatMap((input, at) => {
    const output = chain[at + 1];
    if (output && !input[LIMIT] && latestInnersOf(input, output).length > 0)
      input[LIMIT] = limitQueue(input, output, isLossy ? 1 : MAX_QUEUED);
    return input[LIMIT] ?? [];
  });
}

/** Limits such queues behind `share` and in the groups of `groupBy`. They pause the producers whose values arrive. */
export function limitBranches({ subscriber, chain }: Connection, isLossy: boolean): void {
  const groups = chain.slice(1).flatMap((output, at) => latestInnersOf(chain[at] as Link, output));
  for (const head of [...branchesOf(subscriber), ...groups.flatMap(headsOf)]) mergeMapLimits(chainFrom(head), isLossy);
}

/** The queue is hidden in a closure. Its length is the number of values received minus the inner subscriptions made. */
function limitQueue(input: Link, output: Link, maxQueued: number): SoftLimit {
  let size = 0;
  let bytes = 0;
  const limit = new SoftLimit(
    { size: () => size, load: () => Math.max(size / maxQueued, bytes / SOFT_LIMIT_BYTES) },
    STALLED,
  );
  observeInners(input, output, {
    received(value) {
      // The first value may start at once, so an operator without a concurrency limit never pays for an estimate.
      if (size++ > 0) bytes += bufferedBytes(value);
      const producer = emittingProducer();
      if (producer) limit.apply(producer);
    },
    subscribed() {
      // Values that were queued before the operator was recognized have not been counted.
      if (size === 0) return;
      bytes -= bytes / size--;
      // The operator is in the middle of subscribing, and must not receive a value now.
      if (limit.canResume) asapScheduler.schedule(() => limit.canResume && limit.resume());
    },
  });
  input.add(() => limit.resume());
  return limit;
}
