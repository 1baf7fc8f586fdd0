import { isObservable, type Subscriber } from 'rxjs';
import { captureContext, warn } from '#platform';
import type { Outcome } from '../../base/contract/outcome.js';
import type { SolveOptions } from '../../base/contract/pool-options.js';
import type { Scheduler } from '../../base/contract/scheduler.js';
import { PoolClosedError } from '../../base/errors/error-classes.js';
import { Downstream } from '../../pipeline/downstream.js';
import { EnclosingPipelines } from '../../pipeline/enclosing-pipelines.js';
import { Outlet } from '../../pipeline/outlet.js';
import { DEFAULT_TIMEOUTS } from '../../platform/default-timeouts.js';
import { interruptionWarning } from '../../quorum/early-end.js';
import { type CheckedSolveOptions, checkOutcomesOptions, checkSolveOptions } from '../options/check-options.js';
import { mapOptions } from '../options/key-option-rules.js';
import type { PoolEngine } from '../pool-engine.js';
import type { FeedRequest } from '../pool-types.js';
import { type Destination, journalOf, sourceFor, streamFrom, streamOf, writtenStream } from './feed-request.js';
import { PausableObservable } from './pausable-observable.js';
import { type BeginIteration, ResultIterator } from './result-iterator.js';
import { createTransformStream } from './transform-stream.js';

/** Creates streams of results on a pool. All options are checked before a method returns. */
export interface Streams {
  readonly downstream: Downstream;
  values<T, R, P>(
    core: PoolEngine,
    scheduler: Scheduler<T>,
    options: SolveOptions<T, R, P, unknown> | undefined,
  ): PausableObservable<NoInfer<P>>;
  outcomes<T, R>(
    core: PoolEngine,
    scheduler: Scheduler<T>,
    options: SolveOptions<T, R, R, unknown> | undefined,
  ): PausableObservable<Outcome<T, R>>;
  /** The values behind `pool.map`. */
  inOrder<T, R, P>(
    core: PoolEngine,
    scheduler: Scheduler<T>,
    options: SolveOptions<T, R, P, unknown> | undefined,
  ): PausableObservable<P>;
  iteration<T, R, P>(
    core: PoolEngine,
    scheduler: Scheduler<T>,
    options: SolveOptions<T, R, P, unknown> | undefined,
  ): AsyncIterableIterator<P>;
  transform<T, R, P>(
    core: PoolEngine,
    options: SolveOptions<T, R, P, unknown> | undefined,
  ): TransformStream<T, NoInfer<P>>;
}

/** Creates streams on an open pool. Each subscription, iteration or pair of web streams is one stream of tasks. */
export function streams(pool: object): Streams {
  const checked = <T, R>(options: SolveOptions<T, R, unknown, unknown> | undefined): CheckedSolveOptions<T, R> =>
    checkSolveOptions<T, R>(options as SolveOptions<T, R> | undefined);
  const of = <T, R>(scheduler: Scheduler<T>, options: CheckedSolveOptions<T, R>): Request =>
    streamOf(scheduler, options, pool);
  const downstream = new Downstream();
  const enclosing = new EnclosingPipelines();
  const observable = <T, R, V>(
    core: PoolEngine,
    wanted: Wanted,
    scheduler: Scheduler<T>,
    options: CheckedSolveOptions<T, R>,
  ): PausableObservable<V> => {
    const request = of(scheduler, options);
    const results$ = stream<V>(core, wanted, (to) => ({ ...request(to), completesEarly: true }), downstream);
    return new PausableObservable((subscriber) => {
      const { closing } = core.shutdown;
      if (closing) {
        const stop = {
          early: { ...closing, isWanted: true },
          timeout: DEFAULT_TIMEOUTS.stopTimeout,
          shared: [],
        } as const;
        const report = (isFirst: boolean) => reportUnstarted(closing.why, scheduler, options.onInterrupted, isFirst);
        if (enclosing.interrupt(subscriber, stop, report)) return undefined;
      } else enclosing.accepted(subscriber);
      return results$.subscribe(subscriber);
    });
  };
  return {
    downstream,
    values: (core, scheduler, options) => observable(core, 'values', scheduler, checked(options)),
    outcomes: (core, scheduler, options) =>
      observable(core, 'outcomes', scheduler, checkOutcomesOptions(options as never)),
    inOrder: (core, scheduler, options) =>
      stream(core, 'values', of(scheduler, { ...checked(options), ...mapOptions(options as never) }), downstream),
    iteration(core, scheduler, options) {
      const checkedOptions = checked(options);
      const open = sourceFor(scheduler, checkedOptions.overflow);
      const results = new ResultIterator<never>(begin(core, streamFrom(open, checkedOptions, pool, scheduler)));
      return (journalOf(checkedOptions, open)?.withPipes(results) as typeof results | undefined) ?? results;
    },
    transform<T, R, P>(core: PoolEngine, options: SolveOptions<T, R, P, unknown> | undefined) {
      const checkedOptions = checked(options);
      return createTransformStream(
        writtenStream<T>,
        ({ open }) => begin(core, streamFrom(open, checkedOptions, pool)),
        journalOf(checkedOptions),
      );
    },
  };
}

type Wanted = 'values' | 'outcomes';
type Request = (to: Destination) => FeedRequest;

/** Reports a stream that a shutdown has kept from starting, with the tasks that it has at hand, as `of(task)` does. */
function reportUnstarted(
  why: string,
  scheduler: unknown,
  onInterrupted: FeedRequest['onInterrupted'],
  shouldWarn: boolean,
): void {
  const givenUp: unknown[] = Array.isArray(scheduler) ? [...scheduler] : [];
  if (onInterrupted && isObservable(scheduler))
    scheduler.subscribe({ next: (task) => givenUp.push(task), error: () => undefined }).unsubscribe();
  const reason = new PoolClosedError(`${why} before this stream was started`, { givenUp });
  if (onInterrupted) onInterrupted(reason);
  else if (shouldWarn) warn(interruptionWarning(reason));
}

class PausableConsumer {
  readonly outlet = new Outlet();
  private readonly subscriber: Subscriber<unknown>;

  constructor(subscriber: Subscriber<unknown>) {
    this.subscriber = subscriber;
    this.outlet.connect(subscriber);
  }

  get closed(): boolean {
    return this.subscriber.closed;
  }

  next(value: unknown): void {
    this.subscriber.next(value);
  }
}

function stream<V>(core: PoolEngine, wanted: Wanted, request: Request, downstream: Downstream): PausableObservable<V> {
  return new PausableObservable((subscriber) => {
    const refused = core.shutdown.rejection();
    if (refused) return subscriber.error(refused.error);
    const inContext = captureContext();
    let isOver = false;
    const consumer = new PausableConsumer(subscriber as Subscriber<unknown>);
    const handle = core.feed(
      request({
        wanted,
        consumer,
        inContext,
        isMission: false,
        ended: (ending) => {
          isOver = true;
          downstream.follow([subscriber], () =>
            inContext(() => (ending ? subscriber.error(ending.error) : subscriber.complete())),
          );
        },
      }),
    );
    return () => {
      if (!isOver) handle.abandon(new DOMException('the subscriber left', 'AbortError'));
    };
  });
}

function begin(core: PoolEngine, request: Request): BeginIteration {
  return (consumer, inContext, ended) => {
    const refused = core.shutdown.rejection();
    if (!refused) return core.feed(request({ wanted: 'pulled values', consumer, inContext, isMission: false, ended }));
    ended(refused);
    return undefined;
  };
}
