import { queueMicrotask } from '../base/interop/real-timers.js';
import { isInner } from '../base/interop/rxjs-internals.js';
import type { Link, StopRequest, Supplier } from '../base/types/pipeline.js';
import { connectionOf, headsOf, inletOf, outerOf, pipelineFrom } from './subscriber-chain.js';

/** A pipeline that opens a stream for each of its values, inside `mergeMap`, `concatMap` or `mapAsync`. */
interface Enclosing {
  /** The stages at its head. If it has none, it may serve requests, each of which should get its own error. */
  readonly heads: readonly Supplier[];
  isStopped: boolean;
}

/** Remembers the pipelines that open streams on a pool, so that closing the pool stops them instead of failing them. */
export class EnclosingPipelines {
  /** By the output subscriber of the flattening operator. */
  private readonly known = new WeakMap<Link, Enclosing>();

  /** Call it for each stream that the pool accepts. */
  accepted(subscriber: Link): void {
    const nesting = nestingOf(subscriber);
    if (nesting && !this.known.has(nesting.output))
      this.known.set(nesting.output, { heads: stagesBefore(nesting.inner), isStopped: false });
  }

  /**
   * Call it for a stream that a closing pool cannot accept. If a known pipeline has opened it, calls `report`, stops
   * that pipeline, skips the stream and returns true.
   */
  interrupt(subscriber: Link, request: StopRequest, report: (isFirst: boolean) => void): boolean {
    const nesting = nestingOf(subscriber);
    const enclosing = nesting && this.known.get(nesting.output);
    if (!nesting || !enclosing?.heads.length) return false;
    const isFirst = !enclosing.isStopped;
    enclosing.isStopped = true;
    report(isFirst);
    if (isFirst) for (const head of enclosing.heads) head.stopHead(request);
    // The operators of the inner stream are bypassed: `count` must not emit 0 for work that never started. A microtask
    // keeps a long queue of `concatMap` from being skipped recursively.
    queueMicrotask(() => nesting.inner.complete());
    return true;
  }
}

function nestingOf(subscriber: Link): { inner: Link; output: Link } | undefined {
  const pipeline = pipelineFrom(subscriber);
  const at = pipeline.findIndex((link) => isInner(link) || inletOf(link)?.isCall);
  const [inner, output] = [pipeline[at], pipeline[at + 1]];
  return inner && output && { inner, output };
}

function stagesBefore(inner: Link): Supplier[] {
  const ofMapAsync = inletOf(inner)?.outlet?.supplier;
  if (ofMapAsync) return ofMapAsync.hasStages ? [ofMapAsync] : [];
  const outer = outerOf(inner);
  return outer ? headsOf(outer).flatMap((head) => connectionOf(head)?.producer.supplier ?? []) : [];
}
