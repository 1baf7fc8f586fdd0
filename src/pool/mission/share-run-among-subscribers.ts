import { BehaviorSubject, distinctUntilChanged, type Observable, type Subscriber } from 'rxjs';
import { captureContext } from '#platform';
import { Downstream } from '../../pipeline/downstream.js';
import { DRAIN_CALLED, type EarlyEnd } from '../../quorum/early-end.js';
import type { Ending } from '../pool-types.js';
import { MissionRun, type RunSubscriber, type StartRun } from './mission-run.js';
import { MissionState } from './mission-state.js';

/**
 * Shares one run among all subscribers. The first subscriber starts it and the last one to leave ends it. A subscriber
 * that comes after the end starts a new run.
 */
export class SharedMissionRun {
  readonly state: MissionState = new MissionState();
  readonly downstream: Downstream = new Downstream();
  /**
   * Whether a run is active: from before its first task is pulled until all workers and schedulers are gone, just
   * before its subscribers are told of the end.
   */
  readonly isOn$: Observable<boolean>;
  private readonly isActive$ = new BehaviorSubject(false);
  /** Runs that still have a worker or scheduler, including runs whose subscribers have all left. */
  private readonly activeRuns = new Set<MissionRun>();
  private readonly begin: StartRun;
  private readonly refusal: () => Ending;
  private current: MissionRun | undefined;

  /**
   * @param refusal - returns why a run would end before it began (no run is started then), or undefined if it may start
   */
  constructor(begin: StartRun, refusal: () => Ending) {
    this.begin = begin;
    this.refusal = refusal;
    this.isOn$ = this.isActive$.pipe(distinctUntilChanged());
  }

  /** Adds a subscriber. Returns the function that removes it. */
  join(subscriber: Subscriber<unknown>): () => void {
    const member: RunSubscriber = { subscriber, inContext: captureContext() };
    const running = this.current;
    if (running) return running.add(member);
    const refused = this.refusal();
    if (refused) {
      subscriber.error(refused.error);
      return () => undefined;
    }
    const run = new MissionRun(member.inContext, this.downstream, {
      closed: () => {
        if (this.current === run) this.current = undefined;
      },
      gone: () => {
        this.activeRuns.delete(run);
        this.isActive$.next(this.activeRuns.size > 0);
      },
    });
    this.current = run;
    this.activeRuns.add(run);
    this.isActive$.next(true);
    const leave = run.add(member);
    run.start(this.begin, (core) => this.state.attach(core));
    return leave;
  }

  pause(): void {
    this.state.setPaused(true);
    this.current?.pause();
  }

  resume(): void {
    this.state.setPaused(false);
    this.current?.resume();
  }

  /**
   * Pulls no more tasks and finishes those that were pulled. `early` says why, and whether the consumer asked for it.
   */
  drain(early: EarlyEnd = DRAIN_CALLED): void {
    if (this.current) this.state.setPaused(false);
    this.current?.drain(early);
  }

  /** Finishes only the tasks that have started. */
  giveUp(early: EarlyEnd): void {
    if (this.current) this.state.setPaused(false);
    this.current?.giveUp(early);
  }

  /** Cancels all active runs, and calls `done` once no run has a worker or scheduler left. */
  terminate(reason: unknown, done: () => void, atOnce = false): void {
    let remaining = 1;
    if (this.activeRuns.size > 0) this.state.setPaused(false);
    const runGone = (): void => {
      if (--remaining === 0) done();
    };
    for (const run of [...this.activeRuns]) {
      remaining++;
      run.terminate(reason, runGone, atOnce);
    }
    runGone();
  }
}
