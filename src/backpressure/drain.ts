// The graceful shutdown of a pipeline: its sources are stopped, and the values inside it still arrive.

import type { Subscriber } from 'rxjs';
import { captureContext, warn } from '#platform';
import { rxjsClock } from '../platform/clocks.js';
import { isInner } from '../platform/rxjs-internals.js';
import { connectionOf, finishingIn, hasInnerOperators, outerOf } from './subscriber-chain.js';
import type { ChainSubscriber, Connection, StopRequest } from './types.js';

/**
 * The graceful shutdown of everything upstream of one stage:
 *
 * 1. The stages that feed it are stopped. Each stops its own upstream, finishes its values and completes.
 * 2. Sources that are plain Observables are completed, as `takeUntil` would complete them.
 * 3. Inner streams, as in `concatMap`, finish. One is stopped only if it is streaming: a truncated sum would be wrong.
 * 4. If completion does not arrive, the remaining operators are completed one by one, so that their buffers flush.
 */
export class PipelineDrain {
  /** Whether a source that is no longer connected was cut short. */
  hasUnreadInput = false;
  private request: StopRequest | undefined;
  private readonly graph: UpstreamGraph;
  private readonly subscriber: Subscriber<never>;
  private readonly isBehindSubject: boolean;
  private readonly chains: readonly Chain[];
  /** The open stages of step 1, and those of step 3. */
  private readonly heads = new Set<Connection>();
  private readonly inners = new Map<Connection, 'running' | 'to be stopped' | 'stopped'>();

  /** @param shared - the stages that feed it through a Subject, including those that have completed */
  constructor(graph: UpstreamGraph, subscriber: Subscriber<never>, stages: Connection[], shared: Connection[]) {
    this.graph = graph;
    this.subscriber = subscriber;
    this.isBehindSubject = shared.length > 0;
    this.chains = [...graph.initialChains, ...[...stages, ...shared].map(({ chain }) => chain)];
    const initial = new Set(graph.initialChains.flat());
    for (const stage of stages) {
      const isInitial = initial.has(stage.subscriber) && !hasInnerOperators(stage.chain);
      const isHead = shared.includes(stage) || ((isInitial || graph.isStreaming(stage)) && !this.outerOf(stage));
      if (isHead) this.heads.add(stage);
      else this.connected(stage);
    }
  }

  /** Starts the drain. A later request matters only if it newly cancels the waiting tasks. */
  run(request: StopRequest): void {
    const earlier = this.request;
    if (earlier && (earlier.early.cancelsWaiting || !request.early.cancelsWaiting)) return;
    this.request = request;
    // Whatever arrives from now on is cancelled, so a slow upstream must not delay the results that are finished.
    if (request.early.cancelsWaiting) this.after(request.timeout, () => this.abandon(request));
    if (!earlier && this.heads.size === 0) this.completePlainSources(request);
    for (const stage of [...this.heads]) this.stop(stage);
    this.stopStreamingInners();
  }

  connected(stage: Connection): void {
    this.inners.set(stage, 'running');
  }

  disconnected(stage: Connection): void {
    this.hasUnreadInput ||= stage.producer.supplier?.hasUnreadInput === true;
    this.inners.delete(stage);
    if (this.heads.delete(stage) && this.heads.size === 0 && this.request) this.completePlainSources(this.request);
  }

  /** Call it whenever a value has arrived. */
  stopStreamingInners(): void {
    for (const [stage, state] of this.inners)
      if (state === 'running' && this.graph.isStreaming(stage)) this.stopInner(stage);
  }

  private stopInner(stage: Connection): void {
    this.inners.set(stage, 'to be stopped');
    const stop = (): void => {
      if (!this.inners.has(stage)) return;
      this.inners.set(stage, 'stopped');
      this.stop(stage);
    };
    // A group must first receive its last values from the outer stream.
    const outer = this.outerOf(stage);
    if (outer) outer.add(() => this.after(0, stop));
    else this.after(0, stop);
  }

  private stop(stage: Connection): void {
    const request = this.request as StopRequest;
    // Subscriptions proceed upstream, so only sources that connected later can feed this one. That rules out a circular wait.
    stage.producer.supplier?.stopHead({ ...request, shared: request.shared.slice(request.shared.indexOf(stage) + 1) });
  }

  /** For a stage that is nested in a `mergeMap` of this pipeline, returns that operator's open source subscriber. */
  private outerOf({ subscriber }: Connection): ChainSubscriber | undefined {
    const outer = outerOf(subscriber);
    return outer && this.chains.some((chain) => chain.includes(outer)) ? outer : undefined;
  }

  private completePlainSources(request: StopRequest): void {
    const isFinishing = () => this.chains.some(finishingIn);
    // A Subject that a stage feeds is completed by that stage.
    for (const chain of this.isBehindSubject ? [] : this.graph.initialChains) {
      const [head] = chain as [ChainSubscriber];
      if (!head.closed && !connectionOf(head)) this.complete(outermost(chain)[0] as ChainSubscriber);
    }
    if (!this.graph.hasStages) this.completeOperators(isFinishing);
    this.awaitCompletion(request);
  }

  /** Operators such as `repeat` swallow completion, so the wait ends when no stage or `concatMap` is finishing any more. */
  private awaitCompletion(request: StopRequest): void {
    const calls = this.chains.flatMap((chain) => finishingIn(chain)?.inners ?? []);
    const stages = [...this.inners.keys()];
    this.after(request.timeout, () => {
      const hasProgress =
        calls.some(({ closed }) => closed) || stages.some((each) => this.inners.get(each) === 'stopped');
      if (hasProgress) this.awaitCompletion(request);
      else this.abandon(request);
    });
  }

  private abandon({ timeout }: StopRequest): void {
    warn(
      `a pipeline is shutting down, but the operators before a stage did not complete within ${timeout} ms ` +
        '(stopTimeout). Their unfinished work is discarded. Raise stopTimeout, or end them with takeUntil.',
    );
    this.completeOperators(() => false);
  }

  /** Completes the operators from upstream to downstream, until `shouldWait` says that one needs time. */
  private completeOperators(shouldWait: () => boolean): void {
    const chains = this.graph.initialChains.map(outermost);
    for (let depth = chains.reduce((max, { length }) => Math.max(max, length), 0); depth > 0; depth--) {
      if (shouldWait()) return;
      for (const chain of chains) if (depth <= chain.length) this.complete(chain.at(-depth) as ChainSubscriber);
    }
  }

  private complete(link: ChainSubscriber): void {
    this.hasUnreadInput ||= !link.closed;
    link.complete();
  }

  private after(ms: number, work: () => void): void {
    const inContext = captureContext();
    if (!this.subscriber.closed) this.subscriber.add(rxjsClock.schedule(() => inContext(work), ms));
  }
}

type Chain = readonly ChainSubscriber[];

/** What is known about the upstream of a stage. */
export interface UpstreamGraph {
  /** The chains that existed right after subscribing. Later ones are work in flight, such as a request in `mergeMap`. */
  readonly initialChains: readonly Chain[];
  readonly hasStages: boolean;
  /** Whether a stage has delivered a value before completing, so that no operator aggregates all its values. */
  isStreaming(stage: Connection): boolean;
}

/** Leaves out the operators inside a `mergeMap`, which would emit a partial result if they were completed early. */
const outermost = (chain: Chain): Chain => chain.slice(Math.max(0, chain.findLastIndex(isInner)));
