import type { Subscriber } from 'rxjs';
import type { Downstream } from '../../pipeline/downstream.js';
import { Outlet } from '../../pipeline/outlet.js';
import type { EarlyEnd } from '../../quorum/early-end.js';
import type { Consumer, InContext } from '../../results/result-sink.js';
import type { Ending, FeedHandle, PoolCore } from '../pool-types.js';

/** A run that has started: its pool and its one stream of tasks. */
export interface StartedRun {
  readonly core: PoolCore;
  readonly handle: Pick<FeedHandle, 'abandon'>;
}

/** Starts a run. `ended` is called once, and never before `started` has received the pool. */
export type StartRun = (
  consumer: Consumer<unknown>,
  inContext: InContext,
  started: (core: PoolCore) => void,
  ended: (ending: Ending) => void,
) => StartedRun;

/** A subscriber and the async context in which it subscribed. */
export interface RunSubscriber {
  readonly subscriber: Subscriber<unknown>;
  readonly inContext: InContext;
}

/** What a run reports. */
export interface RunEvents {
  /** No subscriber can join the run any more. */
  closed(): void;
  /** No worker or scheduler of the run is left. */
  gone(): void;
}

/** One run of a mission and its subscribers. */
export class MissionRun {
  private readonly subscribers = new Set<RunSubscriber>();
  /** Set while the subscriber that started the run is the only one: values are already in its context then. */
  private soleSubscriber: Subscriber<unknown> | undefined;
  private startedRun: StartedRun | undefined;
  /** Actions that were requested while the run was starting: the first values may arrive before the pool is known. */
  private deferred: ((run: StartedRun) => void)[] = [];
  private hasEnded = false;
  private readonly outlet = new Outlet();
  private readonly events: RunEvents;
  private readonly downstream: Downstream;
  /** The async context of the subscriber that started the run. */
  private readonly inContext: InContext;

  constructor(inContext: InContext, downstream: Downstream, events: RunEvents) {
    this.downstream = downstream;
    this.inContext = inContext;
    this.events = events;
  }

  add(member: RunSubscriber): () => void {
    this.subscribers.add(member);
    this.updateSoleSubscriber();
    this.outlet.connect(member.subscriber);
    return () => {
      this.subscribers.delete(member);
      this.updateSoleSubscriber();
      if (this.subscribers.size === 0) this.abandon();
    };
  }

  private updateSoleSubscriber(): void {
    const [first] = this.subscribers;
    const isAlone = this.subscribers.size === 1 && first?.inContext === this.inContext;
    this.soleSubscriber = isAlone ? first.subscriber : undefined;
  }

  start(begin: StartRun, started: (core: PoolCore) => void): void {
    let core: PoolCore | undefined;
    const { subscribers } = this;
    const consumer: Consumer<unknown> = {
      get closed() {
        return subscribers.size === 0;
      },
      next: (value) => this.next(value),
      outlet: this.outlet,
    };
    const run = begin(
      consumer,
      this.inContext,
      (made) => {
        core = made;
        started(made);
      },
      (ending) => this.ended(core as PoolCore, ending),
    );
    this.startedRun = run;
    for (const work of this.deferred.splice(0)) work(run);
  }

  pause(): void {
    this.whenStarted(({ core }) => core.pause());
  }

  resume(): void {
    this.whenStarted(({ core }) => core.resume());
  }

  drain(early: EarlyEnd): void {
    this.whenStarted(({ core }) => core.close(() => undefined, early));
  }

  giveUp(early: EarlyEnd): void {
    this.whenStarted(({ core }) => core.giveUp(early));
  }

  terminate(reason: unknown, done: () => void, atOnce: boolean): void {
    // Not as a failure: if the stream has failed, its own ending says so.
    this.whenStarted(({ core }) => core.terminate(reason, false, done, atOnce));
  }

  private whenStarted(work: (run: StartedRun) => void): void {
    if (this.startedRun) work(this.startedRun);
    else this.deferred.push(work);
  }

  /**
   * With one subscriber, a whole batch runs in its context. With more, each value runs in the context of each
   * subscriber.
   */
  private next(value: unknown): void {
    if (this.soleSubscriber) return this.soleSubscriber.next(value);
    for (const { subscriber, inContext } of this.subscribers) inContext(() => subscriber.next(value));
  }

  private ended(core: PoolCore, ending: Ending): void {
    if (this.hasEnded) return;
    if (ending && !ending.isOrderly) core.terminate(ending.error, true, () => this.finish(ending));
    else core.close((teardownError) => this.finish(teardownError ?? ending));
  }

  private finish(ending: Ending): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.events.closed();
    const members = [...this.subscribers];
    this.downstream.follow(
      members.map(({ subscriber }) => subscriber),
      () => {
        this.events.gone();
        for (const { subscriber, inContext } of members) {
          inContext(() => (ending ? subscriber.error(ending.error) : subscriber.complete()));
        }
      },
    );
  }

  private abandon(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.events.closed();
    const reason = new DOMException('the last subscriber left', 'AbortError');
    this.whenStarted(({ core, handle }) => {
      handle.abandon(reason);
      core.terminate(reason, false, () => this.events.gone());
    });
  }
}
