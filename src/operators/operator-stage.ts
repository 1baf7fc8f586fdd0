// What `batch` and `mapAsync` have in common as stages of a pipeline.

import type { Observable, Subscriber } from 'rxjs';
import { captureContext } from '#platform';
import type { Ticketed } from '../backpressure/acknowledgement/tickets.js';
import type { Outlet } from '../backpressure/outlet.js';
import type { PipeControl } from '../backpressure/types.js';
import type { StopRequest } from '../base/protocol/frames.js';
import type { InContext } from '../results/sink.js';
import { fromObservable } from '../scheduler/from-observable.js';
import { EMPTY_SOURCE } from '../scheduler/source-lifecycle.js';
import type { Source, SourceSink, Stage } from '../scheduler/types.js';

/**
 * One subscription to an operator that requests values from its source, and emits through an outlet. It is a `Stage` to
 * its source, and a `PipeControl` to downstream stages.
 */
export abstract class OperatorStage<T, R> implements SourceSink<T | Ticketed>, Stage, PipeControl {
  abstract readonly outlet: Outlet;
  readonly holds = true;
  source: Source = EMPTY_SOURCE;
  /** Runs a function in the asynchronous context (`AsyncLocalStorage`) of the subscription. */
  protected readonly inContext: InContext = captureContext();
  protected readonly subscriber: Subscriber<R>;
  /** Set once the input has ended. Forwards its completion or error. */
  protected forwardEnd: (() => void) | undefined;

  constructor(subscriber: Subscriber<R>) {
    this.subscriber = subscriber;
  }

  subscribeTo(source$: Observable<T>): void {
    this.subscriber.add(() => {
      this.source.close();
      this.discardAll();
    });
    this.outlet.connect(this.subscriber);
    // This opens the source with this object as its sink: it calls `opening`, `next`, and then `end` or `fail`.
    fromObservable<T | Ticketed>(source$, undefined)(this, { stage: this });
  }

  /** Called before `source$` is subscribed to. Requesting now lets the stage work while a synchronous source emits. */
  opening(source: Pick<Source, 'close'>): void {
    this.source = source as Source;
    if (this.subscriber.closed) source.close();
    else this.requestFirst();
  }

  end(): void {
    this.forwardEnd = () => this.subscriber.complete();
    this.finish();
  }

  fail(error: unknown): void {
    this.forwardEnd = () => this.subscriber.error(error);
    this.finish();
  }

  abort(reason: unknown): void {
    this.outlet.abort(reason);
    this.cancel(reason);
  }

  get hasUnreadInput(): boolean {
    return this.source.upstream?.hasUnreadInput ?? false;
  }

  /** Passes a graceful shutdown upstream. The completion that follows lets the stage `finish`. */
  stopInput(request: StopRequest): void {
    this.source.upstream?.stopInput(request);
  }

  abstract next(values: (T | Ticketed)[]): void;

  abstract cancel(error: unknown): void;

  protected abstract requestFirst(): void;

  /** Begins to emit what the stage still holds. `forwardEnd` is called after that. */
  protected abstract finish(): void;

  /** Drops what the stage holds, because its subscriber has closed. */
  protected abstract discardAll(): void;
}
