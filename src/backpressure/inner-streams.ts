// The rule for inner streams, such as those of `concatMap`: one that streams may be stopped, but one that feeds an
// aggregate runs to its end, or errors. A total of half a file would look like that of the whole file.

import { captureContext } from '#platform';
import { PoolClosedError } from '../errors.js';
import { rxjsClock } from '../platform/clocks.js';
import { isBufferFlush, isGroupBy, isInner, mayReduce, observersOf } from '../platform/rxjs-internals.js';
import { branchesOf, inletOf, pipelineFrom } from './subscriber-chain.js';
import { interceptCompletion, onFirstValue, watchOf } from './subscriber-watch.js';
import type { ChainSubscriber, EarlyEnd } from './types.js';

/** Consecutive subscribers, from upstream to downstream. */
type Path = readonly ChainSubscriber[];

/** Whether a subscriber is the end of an inner stream. */
export function isNested(subscriber: ChainSubscriber): boolean {
  const { innerOf, isInPipe } = watchOf(subscriber);
  return innerOf !== undefined && !isInPipe;
}

/**
 * Whether a subscriber is the end of an inner stream that works on a value. Behind a source that cannot be paused,
 * `switchMap` and `exhaustMap` are no such work: they discard values anyway, and often switch between endless sources.
 */
export function isWork(subscriber: ChainSubscriber): boolean {
  const { innerOf } = watchOf(subscriber);
  if (!innerOf || innerOf.isList) return false;
  return innerOf.isCall || isInner(subscriber) || (innerOf.outer !== undefined && watchOf(innerOf.outer).isBehindStage);
}

/** Returns the path from a subscriber to the end of the outermost inner stream around it. Empty if there is none. */
export function innerPathFrom(subscriber: ChainSubscriber): Path {
  const pipeline = pipelineFrom(subscriber);
  return pipeline.slice(0, pipeline.findLastIndex(isNested) + 1);
}

/** Like `innerPathFrom`, but also returns the paths that continue behind `share` or `connect` inside some work. */
export function innerPathsFrom(subscriber: ChainSubscriber): Path[] {
  const pipeline = pipelineFrom(subscriber);
  const branches = [...pipeline.flatMap(branchesOf), ...(observersOf(pipeline.at(-1) as ChainSubscriber) ?? [])];
  const continued = branches.map(innerPathFrom).filter((path) => path.some(isWork));
  return [innerPathFrom(subscriber), ...continued.map((path) => [...pipeline, ...path])].filter(({ length }) => length);
}

/** Calls `stop` once no operator on any of the paths can be an aggregate: at once, or never if one is. */
export function whenNotAggregated([path, ...others]: readonly Path[], stop: () => void): void {
  if (!path) return stop();
  const at = path.findIndex((_, each) => mayAggregate(path, each));
  if (at < 0) return whenNotAggregated(others, stop);
  // Its first input may show that the operator flattens, and its first output that it streams.
  const [input, output] = path.slice(at) as [ChainSubscriber, ChainSubscriber];
  let isChecked = false;
  const check = (): void => {
    if (!isChecked) nextTurn(path[0] as ChainSubscriber, () => whenNotAggregated([path, ...others], stop));
    isChecked = true;
  };
  for (const subscriber of [input, output]) if (!watchOf(subscriber).hasValue) onFirstValue(subscriber, check);
}

/** Calls `stop` if a source is still open after its values have reached the end of a path. */
export function whenStreaming(path: Path, stop: () => void): void {
  const silent = path.find((subscriber) => !watchOf(subscriber).hasValue);
  if (silent) onFirstValue(silent, () => whenStreaming(path, stop));
  else nextTurn(path[0] as ChainSubscriber, stop);
}

/**
 * Call it before a source completes early. If an operator of an inner stream responds with its first value, that is an
 * aggregate, and becomes an error. An aggregate of no values is left out.
 */
export function guardAggregates(path: Path, { description, cause }: EarlyEnd): void {
  const message =
    `${description} before an inner stream had ended, so its aggregate would be incomplete. ` +
    'To skip it, add catchError inside the inner stream.';
  for (const [at, input] of path.entries()) {
    const output = path[at + 1];
    const { outerOf, isHigherOrder } = watchOf(input);
    if (!output || inletOf(input) || isInner(input) || (outerOf && !isHigherOrder)) continue;
    // Groups complete together with the operator that emits them.
    const completing = (outerOf && path[at - 1]) || input;
    interceptCompletion(completing, (complete) => {
      if (watchOf(output).hasValue) return complete();
      const { next } = output;
      output.next = (value) => {
        if (isBufferFlush(input, value)) next.call(output, value);
        else if (watchOf(input).hasValue) output.error(new PoolClosedError(message, cause && { cause }));
      };
      complete();
      output.next = next;
    });
  }
}

/** Calls `work` in a later turn of the event loop, so that a source that is about to complete does so by itself. */
export function nextTurn(subscriber: ChainSubscriber, work: () => void): void {
  const inContext = captureContext();
  rxjsClock.schedule(() => {
    if (!subscriber.closed) inContext(work);
  });
}

/** Whether the operator that has this input has emitted nothing so far, and may be waiting for completion. */
function mayAggregate(path: Path, at: number): boolean {
  const [before, input, output] = [path[at - 1], path[at] as ChainSubscriber, path[at + 1]];
  if (!output || watchOf(output).hasValue || inletOf(input) || !mayReduce(input)) return false;
  const { innerOf, outerOf, isHigherOrder } = watchOf(input);
  if (isHigherOrder || (before && isGroupBy(before))) return true;
  return !innerOf && !outerOf && !watchOf(output).isMergeOutput;
}
