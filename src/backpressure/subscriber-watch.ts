// Records what a graceful shutdown must know about the subscribers around a stage, and cannot see afterwards: which of
// them an operator has opened for a value, and which have received a value.
//
// It shadows two methods of each subscriber. `add` reports the subscribers that are created upstream, which are then
// watched in turn. `next` is restored after the first value, so later values cost nothing.

import { isObservable } from 'rxjs';
import {
  destinationOf,
  hasTeardown,
  inputBefore,
  isCustomSubscription,
  isInner,
  isScheduledCompletion,
  isTeardown,
  upstreamOf,
} from '../platform/rxjs-internals.js';
import { ownValue } from '../protocol/object-graph.js';
import type { StageOrigin } from './subscriber-chain.js';
import type { ChainSubscriber, Drain } from './types.js';

const WATCH = Symbol.for('rearguard.watch');

/** What is known about one subscriber. */
export class Watch {
  hasValue = false;
  /** Whether a source or an operator has given it something to tear down. A promise and a generator do not. */
  hasTeardown = false;
  /**
   * Whether its operator may hold values although it has no input, and will complete it. That is `observeOn` at its end,
   * or an operator written with `new Observable`.
   */
  completesItself = false;
  /** Whether a stage emits into it, across any operators. */
  isBehindStage = false;
  /** Whether its values are Observables, such as groups or windows. */
  isHigherOrder = false;
  /** The stage from which the Observable that it has subscribed to is piped. */
  pipe: StageOrigin | undefined;
  /** Whether the last operator of that pipe has returned a teardown. Before any value, only that tells `mergeMap` from `reduce`. */
  isMergeOutput = false;
  /** Whether it was created by an operator that is piped from the nearest stage, such as `startWith`. */
  isInPipe = false;
  /** Its roles in flattening operators: it receives their values, one of their inner Observables, or their results. */
  outerOf: Flattening | undefined;
  innerOf: Flattening | undefined;
  outputOf: Flattening | undefined;
  /** Whether `innerOf` has been determined. */
  hasRole = false;

  /** Called once, before its first value. */
  onFirstValue: (() => void)[] | undefined;
  /** Called when a subscriber is created that forwards to it. Set from the moment that a drain has reached it. */
  onInput: ((input: ChainSubscriber) => void) | undefined;
  /** The drain that starts at it. */
  drain: Drain | undefined;
  /** If a Subject feeds it, the subscriber that feeds this Subject and is being drained. */
  feeder: ChainSubscriber | undefined;
  /** If a Subject feeds it, the subscriber that feeds this Subject from a pool that is stopping by itself. */
  upstreamEnd: ChainSubscriber | undefined;
  /** Whether a drain has asked for the stage or the `share` that feeds it to be stopped. */
  wantsStop = false;
  /** Whether a drain has ended a source upstream of it early. */
  isCut = false;
}

/** One subscription to an operator that subscribes to an inner Observable for each value, such as `concatMap`. */
export class Flattening {
  /** The subscriber that receives those values. Undefined if it had ended before it was watched. */
  readonly outer: ChainSubscriber | undefined;
  /** The inner Observables are a fixed list of sources, as in `merge` and `concat`, and not work on a value. */
  isList = false;
  /** The operator is `mapAsync`. */
  isCall = false;
  /** The inner Observables are the groups of `groupBy`. */
  hasGroups = false;
  /** A pool has ended one of the inner streams early. */
  isCut = false;

  constructor(outer: ChainSubscriber | undefined) {
    this.outer = outer;
    if (outer) watchOf(outer).outerOf = this;
  }
}

interface Watched extends ChainSubscriber {
  [WATCH]: Watch;
}

/** Returns what is known about a subscriber, and starts watching it if necessary. */
export function watchOf(subscriber: ChainSubscriber): Watch {
  const watched = subscriber as Watched;
  if (watched[WATCH]) return watched[WATCH];
  const watch = new Watch();
  watch.hasTeardown = hasTeardown(subscriber);
  watched[WATCH] = watch;
  // Whatever else has shadowed a method keeps it.
  if (watched.add === prototypeOf(watched).add) watched.add = watchedAdd;
  if (watched.next === prototypeOf(watched).next) watched.next = watchedNext;
  return watch;
}

/** Watches a subscriber of an Observable that is piped from a stage. A `share` may come between them. */
export function watchPipe(subscriber: ChainSubscriber, origin: StageOrigin | undefined): void {
  const watch = watchOf(subscriber);
  watch.pipe = origin;
  watch.isBehindStage = true;
}

/** Watches the subscribers that a stage emits to. */
export function watchChain(chain: readonly ChainSubscriber[], origin: StageOrigin | undefined): void {
  const isPiped = (subscriber: ChainSubscriber): boolean => origin !== undefined && watchOf(subscriber).pipe === origin;
  for (const [at, subscriber] of chain.entries()) {
    const [watch, output] = [watchOf(subscriber), chain[at + 1]];
    watch.isBehindStage = true;
    if (!output) return;
    if (isPiped(output)) watch.isInPipe = true;
    // Operators such as `switchMap` leave no mark, except that the end of the pipe has an earlier sibling.
    watchInput(subscriber, output, !watch.isInPipe && (at === 0 || isPiped(subscriber)));
  }
}

/** Determines the role of a subscriber from what RxJS shows, unless its creation was observed. */
export function watchInput(input: ChainSubscriber, output: ChainSubscriber, mayBeInner = false): void {
  const [watch, outputWatch] = [watchOf(input), watchOf(output)];
  if (watch.hasRole) return;
  watch.hasRole = true;
  const isMerged = isInner(input);
  const outer = isMerged || mayBeInner ? inputBefore(input, output) : undefined;
  if (!isMerged && !outer) return;
  if (!outputWatch.outputOf) {
    outputWatch.outputOf = new Flattening(outer);
    // The values are unknown, so an array of values counts as a list of sources, too.
    outputWatch.outputOf.isList = isMerged && (!outer || isArraySource(outer));
  }
  watch.innerOf = outputWatch.outputOf;
}

/** Calls `closed` when a subscriber has ended. Unlike `add`, this does not count as a teardown of its source. */
export const onClose = (subscriber: ChainSubscriber, closed: () => void): void =>
  prototypeOf(subscriber).add.call(subscriber, closed);

/** Calls `work` before the first value of a subscriber that has had none. */
export function onFirstValue(subscriber: ChainSubscriber, work: () => void): void {
  const watch = watchOf(subscriber);
  watch.onFirstValue ??= [];
  watch.onFirstValue.push(work);
}

/** Lets `handler` decide what the completion of a subscriber does. */
export function interceptCompletion(subscriber: ChainSubscriber, handler: (complete: () => void) => void): void {
  const { complete } = subscriber;
  subscriber.complete = () => {
    subscriber.complete = complete;
    // The handler may intercept it again.
    if (!subscriber.closed) handler(() => subscriber.complete());
  };
}

/** Whether a value is an Observable, or a record or pair that has one, such as `{ key, group$ }`. Calls no getters. */
export function containsObservable(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return false;
  try {
    const keys = Array.isArray(value) ? ['0', '1'] : Object.keys(value);
    return isObservable(value) || keys.some((key) => isObservable(ownValue(value, key)));
  } catch {
    // A proxy may reject being inspected.
    return false;
  }
}

const prototypeOf = (subscriber: ChainSubscriber): ChainSubscriber => Object.getPrototypeOf(subscriber);

/** `from(array)` needs no teardown, and no operator comes between it and this subscriber. */
const isArraySource = (subscriber: ChainSubscriber): boolean =>
  !watchOf(subscriber).hasTeardown && !inputBefore(undefined, subscriber);

/** The watched subscriber that is handling a value. */
let receiving: Watched | undefined;

function watchedNext(this: Watched, value: unknown): void {
  const watch = this[WATCH];
  const { next } = prototypeOf(this);
  const isFirst = !watch.hasValue;
  watch.hasValue = true;
  if (isFirst) for (const work of watch.onFirstValue?.splice(0) ?? []) work();
  const outer = receiving;
  receiving = this;
  try {
    next.call(this, value);
  } finally {
    receiving = outer;
  }
  const flattening = watch.outerOf;
  if (flattening && isFirst) watch.isHigherOrder ||= containsObservable(value);
  // In the list of `startWith`, only the second source is an Observable.
  const mayBeList = flattening && !flattening.isList && !flattening.isCall && isArraySource(this);
  if (mayBeList) flattening.isList = watch.isHigherOrder || containsObservable(value);
  else if (this.next === watchedNext) this.next = next;
}

function watchedAdd(this: Watched, teardown: unknown): void {
  prototypeOf(this).add.call(this, teardown);
  if (this.closed) return;
  const watch = this[WATCH];
  if (teardown && destinationOf(teardown as ChainSubscriber) === this) addInput(this, teardown as ChainSubscriber);
  else if (isTeardown(teardown, this)) {
    watch.hasTeardown = true;
    watch.completesItself ||= isScheduledCompletion(teardown, this) || isCustomSubscription(teardown);
    watchInputs(teardown as ChainSubscriber);
  }
}

/** Extends the watch to a subscription that an operator has made without linking it, as `connect` does. */
function watchInputs(output: ChainSubscriber): void {
  for (const input of upstreamOf(output)) {
    watchInput(input, output);
    watchInputs(input);
  }
}

/** A subscriber that is created while its sibling handles a value is an inner subscriber, and so are all later ones. */
function addInput(output: Watched, input: ChainSubscriber): void {
  const watch = output[WATCH];
  const sibling = receiving && destinationOf(receiving) === output ? receiving : undefined;
  if (sibling) watch.outputOf ??= new Flattening(sibling);
  const flattening = watch.outputOf;
  // With `expand`, each inner Observable leads to the next, so that together they are a source.
  if (flattening?.outer?.closed && sibling?.[WATCH].innerOf && !watchOf(flattening.outer).isBehindStage)
    flattening.isList = true;
  watchOf(input).innerOf = flattening;
  watchOf(input).hasRole = true;
  watch.onInput?.(input);
}
