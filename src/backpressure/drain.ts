// The graceful shutdown of a pipeline: its sources are stopped, and the values inside it still arrive.

import { captureContext, warn } from '#platform';
import { rxjsClock } from '../platform/clocks.js';
import {
  customSubscriptionOf,
  destinationOf,
  hasInners,
  isEnding,
  isInner,
  isSubjectObserver,
  leaveShare,
  type Multicast,
  multicastsOf,
  upstreamOf,
} from '../platform/rxjs-internals.js';
import { queueMicrotask } from '../timers.js';
import {
  guardAggregates,
  innerPathFrom,
  innerPathsFrom,
  isNested,
  isWork,
  nextTurn,
  whenNotAggregated,
  whenStreaming,
} from './inner-streams.js';
import { liftQueueLimit } from './limits.js';
import { chainFrom, connectionOf, pipelineFrom } from './subscriber-chain.js';
import { interceptCompletion, onClose, watchInput, watchOf } from './subscriber-watch.js';
import type { ChainSubscriber, Connection, Drain, StopRequest } from './types.js';

/** Returns the drain of everything upstream of a subscriber. It does nothing until it is run. */
export function drainOf(root: ChainSubscriber): Drain {
  const watch = watchOf(root);
  watch.drain ??= new PipelineDrain(root);
  return watch.drain;
}

/**
 * What a drain does with a subscriber:
 * - `input`: it is completed as soon as nothing upstream of it holds a value.
 * - `work`: it belongs to an inner stream, and completes by itself unless a source of that stream was stopped.
 * - `waiting`: an input that gets values from a stage or from `groupBy`, which will complete it.
 */
type Role = 'input' | 'work' | 'waiting';

/**
 * The subscribers upstream of a stage form a tree, whose leaves are stages, plain Observables and Subjects.
 *
 * 1. `visit` stops the stages in that tree, and the sources behind `share` and `connect`. Each stops its own upstream,
 *    finishes its values and completes. A source with another consumer is left running.
 * 2. `settle` completes the other subscribers from upstream to downstream, so that buffers flush. It skips those that
 *    wait for a stage or for work, and runs again when that has ended.
 *
 * No step has a timeout, unless the request cancels waiting tasks.
 */
class PipelineDrain implements Drain {
  hasUnreadInput = false;
  private readonly root: ChainSubscriber;
  private readonly inContext = captureContext();
  private request: StopRequest | undefined;
  private roles = new WeakMap<ChainSubscriber, Role>();
  /** Subscribers that were created during the drain. They are visited once they have subscribed. Each has the role of its output. */
  private readonly unvisited = new Map<ChainSubscriber, Role>();
  /** The root, and the sources that are ended although they are part of some work. */
  private readonly ends = new Set<ChainSubscriber>();
  private isScheduled = false;

  constructor(root: ChainSubscriber) {
    this.root = root;
    this.ends.add(root);
  }

  run(request: StopRequest): void {
    const earlier = this.request;
    if (earlier && (earlier.early.cancelsWaiting || !request.early.cancelsWaiting)) return;
    this.request = request;
    this.roles = new WeakMap();
    // Whatever arrives from now on is cancelled, so a slow upstream must not delay the results that are finished.
    if (request.early.cancelsWaiting) {
      const timer = rxjsClock.schedule(() => this.inContext(() => this.abandon(request)), request.timeout);
      onClose(this.root, () => timer.unsubscribe());
    }
    this.visit(this.root, request.isWork ? 'work' : 'input');
    // By then, all streams of the pool have said which shared sources they want to stop.
    this.schedule();
  }

  endBareSource(): void {
    const { root } = this;
    if (upstreamOf(root).length === 0 && !connectionOf(root) && !isSubjectObserver(root)) this.settle(root, true);
  }

  private visit(subscriber: ChainSubscriber, role: Role): void {
    if (subscriber.closed || this.roles.has(subscriber)) return;
    const watch = watchOf(subscriber);
    const inputs = upstreamOf(subscriber);
    for (const input of inputs) watchInput(input, subscriber);
    this.roles.set(subscriber, role);
    watch.onInput = (input) => this.inputAdded(input, subscriber, role);
    const output = destinationOf(subscriber);
    const isMerged = isInner(subscriber);
    onClose(subscriber, () => {
      if (!isMerged || !output || !hasInners(output)) this.schedule();
    });
    const connection = connectionOf(subscriber);
    if (connection) this.visitStage(connection, role);
    else this.visitSource(subscriber, role);
    for (const input of inputs) this.visit(input, roleOf(input, role));
  }

  private inputAdded(input: ChainSubscriber, output: ChainSubscriber, role: Role): void {
    // Operators such as `repeat` and `retry` would start reading again.
    const hasStreamed = () => this.workPathFrom(output).every((each) => watchOf(each).hasValue);
    if (!watchOf(input).innerOf && (role !== 'work' || watchOf(output).isCut || hasStreamed())) {
      this.cut(output);
      input.unsubscribe();
    } else this.unvisited.set(input, role);
    this.schedule();
  }

  private visitStage({ subscriber, producer }: Connection, role: Role): void {
    if (role === 'input') this.roles.set(subscriber, 'waiting');
    this.cutIf(subscriber, () => producer.supplier?.hasUnreadInput);
    const stop = (): void => {
      watchOf(subscriber).wantsStop = true;
      const hasOtherConsumer = producer.connections.some((each) => !watchOf(each.subscriber).wantsStop);
      if (hasOtherConsumer) this.endWhenIdle(subscriber);
      else producer.supplier?.stopHead({ ...(this.request as StopRequest), isWork: role === 'work' });
    };
    const stopUnlessAggregated = () => whenNotAggregated([this.pathFrom(subscriber)], stop);
    if (role === 'work') nextTurn(subscriber, stopUnlessAggregated);
    else if (innerPathFrom(subscriber).length > 0) stopUnlessAggregated();
    else stop();
  }

  /** Handles what a subscriber gets from outside the tree, if anything. */
  private visitSource(subscriber: ChainSubscriber, role: Role): void {
    const watch = watchOf(subscriber);
    const isFedBySubject = isSubjectObserver(subscriber);
    const groups = isFedBySubject ? groupSourceOf(subscriber) : undefined;
    if (groups) {
      // A group is completed by its source.
      if (role === 'input') this.roles.set(subscriber, 'waiting');
      return onClose(groups, () => nextTurn(subscriber, () => this.revisit(subscriber, role)));
    }
    if (role === 'input') return this.drainFeeders(subscriber);
    const end = (): void => {
      // An operator such as `observeOn` also has a teardown, but it gets its values from an input.
      if (watch.outputOf || upstreamOf(subscriber).some((input) => watchOf(input).hasValue)) return;
      this.endWhenIdle(subscriber);
      this.drainFeeders(subscriber);
    };
    // A Subject may be the answer to a request, but only work on the values of a stage is waited for.
    const flattenings = this.pathFrom(subscriber)
      .filter(isWork)
      .flatMap((inner) => watchOf(inner).innerOf ?? []);
    const outer = flattenings[0]?.outer;
    const mayBeAnswer = flattenings.some((each) => each.outer && watchOf(each.outer).isBehindStage);
    if (watch.hasTeardown) whenStreaming(this.workPathFrom(subscriber), end);
    if (!isFedBySubject || mayBeAnswer) return;
    if (outer) onClose(outer, () => nextTurn(subscriber, end));
    else end();
  }

  private revisit(subscriber: ChainSubscriber, role: Role): void {
    this.roles.set(subscriber, role);
    this.visitSource(subscriber, role);
    this.schedule();
  }

  /** Drains the subscriptions that feed a subscriber through `share`, `connect` or a custom operator. */
  private drainFeeders(subscriber: ChainSubscriber): void {
    const watch = watchOf(subscriber);
    if (!watch.feeder && isSubjectObserver(subscriber)) {
      const multicast = leaveShare(subscriber) ?? leaveLastingShare(subscriber) ?? connectOf(subscriber);
      for (const branch of multicast?.branches ?? []) watchOf(branch).feeder = multicast?.subscription;
    }
    watch.feeder ??= customSubscriptionOf(subscriber);
    // Another branch may find the feeder later.
    this.cutIf(subscriber, () => watch.feeder && drainOf(watch.feeder).hasUnreadInput);
    if (watch.feeder) drainOf(watch.feeder).run({ ...(this.request as StopRequest), isWork: false });
  }

  private endWhenIdle(subscriber: ChainSubscriber): void {
    this.roles.set(subscriber, 'input');
    this.ends.add(subscriber);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled || this.root.closed) return;
    this.isScheduled = true;
    queueMicrotask(() => this.inContext(() => this.step()));
  }

  private step(): void {
    this.isScheduled = false;
    const unvisited = [...this.unvisited];
    this.unvisited.clear();
    for (const [subscriber, role] of unvisited) this.visit(subscriber, roleOf(subscriber, role));
    for (const subscriber of this.ends) {
      if (subscriber.closed) this.ends.delete(subscriber);
      else this.settle(subscriber, true);
    }
  }

  /** Completes what can be completed upstream of a subscriber, and itself if it `mayEnd`. Returns whether it is busy. */
  private settle(subscriber: ChainSubscriber, mayEnd: boolean): boolean {
    if (subscriber.closed) return false;
    const role = this.roles.get(subscriber);
    if (!role || (role === 'work' && !watchOf(subscriber).isCut)) return true;
    const inputs = () =>
      upstreamOf(subscriber).filter((input) => this.roles.get(input) !== 'work' || !isSideInput(input));
    // The inputs of `merge` and `concatMap` end independently. A notifier keeps working while its sibling is busy.
    const areBusy = inputs().map((input) => this.settle(input, isFlattened(input)));
    if (areBusy.includes(true) || this.isWaiting(subscriber)) return !subscriber.closed;
    if (!mayEnd) return false;
    // A buffer that flushes may start more work.
    for (const input of inputs()) this.settle(input, true);
    if (inputs().length === 0 && !this.isWaiting(subscriber)) this.end(subscriber);
    return !subscriber.closed;
  }

  /** Whether something other than its inputs will complete a subscriber. */
  private isWaiting(subscriber: ChainSubscriber): boolean {
    const { upstreamEnd, feeder = upstreamEnd, completesItself } = watchOf(subscriber);
    if (feeder?.closed === false) {
      onClose(feeder, this.wake);
      return true;
    }
    if (this.roles.get(subscriber) === 'waiting' || isEnding(subscriber)) return true;
    const stage = connectionOf(subscriber)?.producer;
    return stage ? stage.supplier?.isStopping === true : completesItself;
  }

  private readonly wake = (): void => this.schedule();

  private end(subscriber: ChainSubscriber): void {
    if (subscriber.closed) return;
    this.cut(subscriber);
    subscriber.complete();
  }

  /** Whether a source that stops by itself was cut short is known only when it completes. */
  private cutIf(source: ChainSubscriber, hasUnreadInput: () => boolean | undefined): void {
    interceptCompletion(source, (complete) => {
      if (hasUnreadInput()) this.cut(source);
      complete();
    });
  }

  /** Prepares the subscribers downstream of a source for its early completion. */
  private cut(source: ChainSubscriber): void {
    this.hasUnreadInput = true;
    if (watchOf(source).isCut) return;
    const { early } = this.request as StopRequest;
    for (const path of innerPathsFrom(source)) guardAggregates(path, early);
    for (const subscriber of this.pathFrom(source)) {
      const watch = watchOf(subscriber);
      // A pool that cancels its tasks reports each of the streams that follow.
      const skipsRest = early.cancelsWaiting && watch.innerOf?.isCut;
      if (!watch.isCut && isInner(subscriber) && !skipsRest) keepSlot(subscriber);
      watch.isCut = true;
    }
    this.schedule();
  }

  private abandon({ timeout }: StopRequest): void {
    warn(
      `a pool is cancelling its waiting tasks, but the steps before it did not finish within ${timeout} ms ` +
        "(stopTimeout). Their unfinished work is discarded. To wait for them, use waiting: 'finish'.",
    );
    const endAll = (subscriber: ChainSubscriber): void => {
      for (const input of upstreamOf(subscriber)) if (!isWork(input)) endAll(input);
      this.end(subscriber);
    };
    endAll(this.root);
  }

  /** The part of `pathFrom` that lies in inner streams, or all of it if the root itself is work. */
  private workPathFrom(subscriber: ChainSubscriber): ChainSubscriber[] {
    const path = this.pathFrom(subscriber);
    return path.slice(0, path.findLastIndex(isNested) + 1 || undefined);
  }

  private pathFrom(subscriber: ChainSubscriber): ChainSubscriber[] {
    const chain = chainFrom(subscriber);
    return chain.slice(0, chain.indexOf(this.root) + 1);
  }
}

const roleOf = (input: ChainSubscriber, ofOutput: Role): Role =>
  ofOutput === 'work' || isWork(input) ? 'work' : 'input';

/** Keeps `concatMap` from starting the values that are queued behind an inner stream. They would leave a gap. */
function keepSlot(inner: ChainSubscriber): void {
  interceptCompletion(inner, () => inner.unsubscribe());
  const outer = watchOf(inner).innerOf?.outer;
  if (outer) liftQueueLimit(outer);
}

function isFlattened(input: ChainSubscriber): boolean {
  const { innerOf, outerOf } = watchOf(input);
  return (innerOf ?? outerOf) !== undefined;
}

const isSideInput = (input: ChainSubscriber): boolean => !isFlattened(input) && !watchOf(input).isCut;

/** If a subscriber may belong to a group or a window, returns the subscriber that receives these and is being drained. */
function groupSourceOf(subscriber: ChainSubscriber): ChainSubscriber | undefined {
  return pipelineFrom(subscriber)
    .flatMap((each) => watchOf(each).innerOf?.outer ?? [])
    .find((outer) => !outer.closed && watchOf(outer).isHigherOrder && watchOf(outer).onInput);
}

/**
 * A `share` that outlives its subscribers, such as `shareReplay`, does not react when the last one leaves. If it is piped
 * from a stage, they are known anyway. Returns its source once all of them want to stop.
 */
function leaveLastingShare(branch: ChainSubscriber): Multicast | undefined {
  const watch = watchOf(branch);
  watch.wantsStop = true;
  const [connection, another] = watch.pipe?.connections ?? [];
  const branches = [...(watch.pipe?.branches ?? [])];
  if (!connection || another || !branches.includes(branch)) return undefined;
  const subscription = connection.chain.at(-1) as ChainSubscriber;
  return branches.every((each) => watchOf(each).wantsStop) ? { subscription, branches } : undefined;
}

/** If a subscriber is a branch of `connect`, returns that operator's source, unless other work depends on it. */
function connectOf(branch: ChainSubscriber): Multicast | undefined {
  const pipeline = pipelineFrom(branch);
  return pipeline
    .slice(pipeline.findLastIndex((each) => isWork(each) && !watchOf(each).innerOf?.hasGroups) + 1)
    .flatMap(multicastsOf)
    .find(({ branches }) => branches.includes(branch));
}
