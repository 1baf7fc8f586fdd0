// Pipelines that open a stream on a pool for each of their values, as in `concatMap((file) => rows(file).pipe(solve))`.
// They are stopped only when they ask a closing pool for another stream, because they may have no further use for it.

import { isInner, upstreamOf } from '../platform/rxjs-internals.js';
import { queueMicrotask } from '../timers.js';
import { drainOf } from './drain.js';
import {
  guardAggregates,
  innerPathFrom,
  innerPathsFrom,
  isNested,
  nextTurn,
  whenNotAggregated,
} from './inner-streams.js';
import { pipelineFrom } from './subscriber-chain.js';
import { type Flattening, interceptCompletion, onClose, watchOf } from './subscriber-watch.js';
import type { ChainSubscriber, EarlyEnd, StopRequest } from './types.js';

interface Enclosing {
  /** Tells the user that the pipeline was stopped before its end. */
  readonly reportUnread: (early: EarlyEnd) => void;
  isReported: boolean;
  isStopped: boolean;
}

/** The pipelines that have opened inner streams on one pool. */
export class EnclosingPipelines {
  private readonly known = new WeakMap<Flattening, Enclosing>();
  /** The subscribers whose operators may still open a stream. */
  private readonly awaited = new Set<ChainSubscriber>();
  private readonly changed: () => void;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  /** Whether a closing pool must keep its workers, because one of the pipelines may still hold a value. */
  get isBusy(): boolean {
    return this.awaited.size > 0;
  }

  /** Call it for each stream that the pool has accepted. */
  accepted(subscriber: ChainSubscriber, reportUnread: Enclosing['reportUnread']): void {
    const { flattening } = nestingOf(subscriber) ?? {};
    if (flattening && !this.known.has(flattening))
      this.known.set(flattening, { reportUnread, isReported: false, isStopped: false });
  }

  /** Call it for each open stream when the pool starts closing. */
  closing(subscriber: ChainSubscriber, request: StopRequest): void {
    const nesting = nestingOf(subscriber);
    if (!nesting || !this.known.has(nesting.flattening)) return;
    if (!request.early.cancelsWaiting) this.waitFor(nesting.inner);
    // A group ends only with its source.
    if (nesting.outer && watchOf(nesting.outer).isHigherOrder) this.stop(nesting, request);
  }

  /**
   * Decides on a new stream of a closing pool. If a pipeline that is being drained has opened it, the stream is run or
   * skipped. Otherwise, it is `unknown`.
   *
   * @param canRun - whether the pool still has its workers
   * @param reportSkipped - receives whether this is the first report for the pipeline
   */
  admit(
    subscriber: ChainSubscriber,
    request: StopRequest,
    canRun: boolean,
    reportSkipped: (isFirst: boolean) => void,
  ): 'run' | 'skipped' | 'unknown' {
    const nesting = nestingOf(subscriber);
    const enclosing = nesting && this.known.get(nesting.flattening);
    if (!nesting || !(enclosing || watchOf(nesting.output).onInput)) return 'unknown';
    const shouldRun = canRun && !request.early.cancelsWaiting && !nesting.flattening.isCut;
    if (shouldRun) this.waitFor(nesting.output);
    else {
      const isFirst = !enclosing?.isReported;
      if (enclosing) enclosing.isReported = true;
      reportSkipped(isFirst);
      // A microtask keeps a long queue of `concatMap` from being skipped recursively.
      queueMicrotask(() => skip(subscriber, request.early));
    }
    this.stop(nesting, request);
    return shouldRun ? 'run' : 'skipped';
  }

  private stop({ flattening, outer }: Nesting, request: StopRequest): void {
    const enclosing = this.known.get(flattening);
    if (!outer || outer.closed || !enclosing) return;
    const drain = drainOf(outer);
    if (!enclosing.isStopped) {
      interceptCompletion(outer, (complete) => {
        try {
          if (drain.hasUnreadInput && !enclosing.isReported) enclosing.reportUnread(request.early);
        } catch (error) {
          outer.error(error);
        }
        complete();
      });
    }
    const run = () => drain.run({ ...request, early: { ...request.early, isWanted: true } });
    if (request.early.cancelsWaiting) run();
    else if (!enclosing.isStopped) whenNotAggregated(innerPathsFrom(outer), run);
    enclosing.isStopped = true;
  }

  private waitFor(subscriber: ChainSubscriber): void {
    if (this.awaited.has(subscriber)) return;
    this.awaited.add(subscriber);
    const release = (): void => {
      this.awaited.delete(subscriber);
      this.changed();
    };
    // The next inner stream starts after this one has closed.
    onClose(subscriber, () => queueMicrotask(release));
  }
}

/**
 * Calls `stop` when a closing pool may stop one of its streams. That is at once, unless it is an inner stream that
 * feeds an aggregate. `stop` receives whether the stream works on a value of an enclosing pipeline.
 *
 * @param isPushed - whether its source cannot be paused, and so may never end
 */
export function whenSafeToStop(subscriber: ChainSubscriber, isPushed: boolean, stop: (isWork: boolean) => void): void {
  const paths = innerPathsFrom(subscriber);
  if (nestingOf(subscriber)) nextTurn(subscriber, () => whenNotAggregated(paths, () => stop(true)));
  else if (isPushed) stop(false);
  else whenNotAggregated(paths, () => stop(false));
}

/** Call it before a pool completes a stream that it has cut short. */
export function endEarly(subscriber: ChainSubscriber, early: EarlyEnd): void {
  const paths = innerPathsFrom(subscriber);
  for (const { innerOf } of paths.flat().map(watchOf)) if (innerOf) innerOf.isCut = true;
  const isSkipped = !watchOf(subscriber).hasValue && !isNested(subscriber) && nestingOf(subscriber);
  if (isSkipped) interceptCompletion(subscriber, () => skip(subscriber, early));
  else for (const path of paths) guardInnerStream(path, early);
}

/** Completes the inner stream around a subscriber without its operators, which must not act on work that never ran. */
function skip(subscriber: ChainSubscriber, early: EarlyEnd): void {
  const path = innerPathFrom(subscriber);
  const rest = path.slice(path.findIndex(isNested));
  guardInnerStream(rest, early);
  rest[0]?.complete();
}

/** Keeps the rest of an inner stream from taking an early completion for its end, as `concat(rows$, markDone$)` would. */
function guardInnerStream(path: readonly ChainSubscriber[], early: EarlyEnd): void {
  guardAggregates(path, early);
  for (const [at, output] of path.slice(1).entries()) {
    const member = path[at] as ChainSubscriber;
    if (!watchOf(member).innerOf?.isList) continue;
    const completeAfterOthers = (): void => {
      const other = upstreamOf(output).find(isInner);
      if (other) onClose(other, completeAfterOthers);
      else output.complete();
    };
    interceptCompletion(member, () => {
      member.unsubscribe();
      completeAfterOthers();
    });
  }
}

/** The place of an inner stream in a flattening operator. */
interface Nesting {
  readonly flattening: Flattening;
  readonly outer: ChainSubscriber | undefined;
  readonly inner: ChainSubscriber;
  readonly output: ChainSubscriber;
}

/**
 * Finds the outermost operator around a subscriber whose values a pool must finish: it is fed by a stage or by
 * `groupBy`, or it is being drained. Any other may serve requests, each of which should get its own error.
 */
function nestingOf(subscriber: ChainSubscriber): Nesting | undefined {
  const pipeline = pipelineFrom(subscriber);
  for (let at = pipeline.length - 2; at >= 0; at--) {
    const [inner, output] = pipeline.slice(at) as [ChainSubscriber, ChainSubscriber];
    const flattening = watchOf(inner).innerOf;
    if (!flattening || flattening.isList) continue;
    const { outer, hasGroups } = flattening;
    if (hasGroups || (outer && watchOf(outer).isBehindStage) || watchOf(output).onInput)
      return { flattening, outer, inner, output };
  }
  return undefined;
}
