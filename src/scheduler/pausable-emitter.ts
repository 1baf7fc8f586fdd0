import type { Observer } from 'rxjs';
import { warn } from '#platform';
import { ArrayQueue } from '../base/collections/array-queue.js';
import type { EventLoop, OpenSource, Source, SourceSink, Stage } from '../base/contract/source.js';
import { describeThrown } from '../base/errors/describe-thrown.js';
import { dropHeld, emitHeld } from '../base/interop/held.js';
import type { Outlet } from '../base/interop/pause.js';
import { rxjsClock } from '../platform/clocks.js';
import { eventLoop, eventLoopOf } from '../platform/event-loop.js';
import { TimeSlice } from '../platform/time-slice.js';
import type { InContext } from '../results/result-sink.js';
import { OverflowBuffer } from './overflow-buffer.js';

/** Number of values that a source is asked for at once if each request costs a query or a message. */
const PAGE = 256;

/** The emitter has time slices of its own, so an iterator need not read the clock for each value. */
const UNTIMED: EventLoop = { now: () => 0, yieldToLoop: (resume) => eventLoop.yieldToLoop(resume) };

/** Emits the values of a source while an outlet is not paused. It takes a value only when it can emit it. */
export class PausableEmitter<T> implements SourceSink<T>, Stage {
  readonly outlet: Outlet;
  readonly holds = true;
  private readonly observer: Observer<T>;
  private readonly inContext: InContext;
  private readonly onDropped: ((value: T) => void) | undefined;
  private readonly loop = eventLoopOf(rxjsClock);
  private readonly slice = new TimeSlice(this.loop);
  private readonly values = new ArrayQueue<T>();
  private source: Source | undefined;
  private stopper: AbortController | undefined;
  private credits = 0;
  private ending: { readonly error: unknown } | 'complete' | undefined;
  private phase: 'waiting' | 'started' | 'closed' = 'waiting';
  private isRunning = false;
  private cancelYield: (() => void) | undefined;

  constructor(outlet: Outlet, observer: Observer<T>, inContext: InContext, onDropped?: (value: T) => void) {
    this.onDropped = onDropped;
    this.inContext = inContext;
    this.outlet = outlet;
    this.observer = observer;
  }

  get awaitsTurn(): boolean {
    return this.phase === 'waiting';
  }

  get stopSignal(): AbortSignal {
    this.stopper ??= new AbortController();
    return this.stopper.signal;
  }

  cancel(reason: unknown): void {
    this.observer.error(reason);
  }

  drop(values: readonly unknown[]): void {
    try {
      for (const value of values.map(dropHeld)) this.onDropped?.(value as T);
    } catch (error) {
      warn(`onDropped threw ${describeThrown(error)}`);
    }
  }

  /** Opens the source. Nothing is requested or emitted before `start`, which may come first, but an error is passed on. */
  open(open: OpenSource<T>): void {
    this.source = open(this, { stage: this, eventLoop: UNTIMED });
    if (this.phase === 'closed') this.source.close();
    else if (this.phase === 'started') this.run();
  }

  start(): void {
    if (this.phase === 'waiting') {
      this.phase = 'started';
      this.slice.begin();
    }
    this.run();
  }

  close(): void {
    this.phase = 'closed';
    this.drop(this.values.takeUpTo(Infinity));
    this.cancelYield?.();
    this.source?.close();
    if (!this.ending) this.stopper?.abort();
  }

  /** Emits what can be emitted now. Call it when the outlet was resumed. */
  run(): void {
    if (this.isRunning || this.phase === 'closed') return;
    this.inContext(() => {
      // The end of a batch may resume the outlet, so the flag is cleared before.
      this.outlet.batch(() => {
        this.isRunning = true;
        this.emit();
        this.isRunning = false;
      });
      this.endIfEmpty();
    });
  }

  /** An Observable may emit while it is subscribed to. */
  opening(source: Partial<Source>): void {
    if (!source.request) return;
    this.source = source as Source;
    if (this.phase === 'closed') this.source.close();
    else this.run();
  }

  next(values: T[]): void {
    if (this.phase === 'closed') return this.drop(values);
    for (const value of values) this.values.push(value);
    this.credits -= values.length;
    this.run();
  }

  end(): void {
    this.ending = 'complete';
    this.run();
  }

  fail(error: unknown): void {
    this.ending = { error };
    this.run();
  }

  private emit(): void {
    const { outlet, values, source } = this;
    const page = source?.isPaged || source?.watch ? PAGE : 1;
    while (this.phase === 'started' && !outlet.isPaused) {
      if (values.size > 0) {
        emitHeld(values.take(), outlet, this.observer);
        outlet.emitted();
        // An endless source must not keep timers and workers from being heard.
        if (!(source instanceof OverflowBuffer) && this.slice.count()) this.requestLater(page);
      } else if (!source || this.ending || this.cancelYield || this.credits >= page) return;
      // A page may arrive value by value, and may be short.
      else if (page > 1) this.requestLater(page);
      else this.request(1);
    }
  }

  private endIfEmpty(): void {
    const { ending, phase } = this;
    if (!ending || this.values.size > 0 || phase === 'closed' || (phase === 'waiting' && ending === 'complete')) return;
    this.close();
    if (ending === 'complete') this.observer.complete();
    else this.observer.error(ending.error);
  }

  private request(count: number): void {
    this.credits += count;
    this.source?.request(count);
  }

  private requestLater(page: number): void {
    if (this.phase === 'closed') return;
    this.cancelYield ??= this.loop.yieldToLoop(() => {
      this.cancelYield = undefined;
      this.slice.begin();
      if (page > 1 && this.values.size === 0 && this.credits < page) this.request(page - this.credits);
      this.run();
    });
  }
}
