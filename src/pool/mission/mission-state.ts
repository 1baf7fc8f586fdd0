import { BehaviorSubject, map, type Observable, of, switchMap } from 'rxjs';
import type { LogLine } from '../../base/contract/log-line.js';
import type { Observer } from '../../base/contract/pool-observer.js';
import type { PoolStatus } from '../../base/contract/pool-status.js';
import type { Quorum } from '../../base/contract/quorum.js';
import type { PoolCore } from '../pool-types.js';
import { statusStream } from '../status/status-stream.js';
import { withText } from '../status/status-text.js';
import { INITIAL_STATUS } from '../status/status-totals.js';
import { inOwnContext } from '../subscriber-context.js';

/** What a mission keeps from run to run: its status, its quorum, its observers, and whether it is paused. */
export class MissionState {
  readonly status$: Observable<PoolStatus>;
  readonly quorum$: Observable<Quorum>;
  readonly logs$: Observable<LogLine>;
  private readonly paused$ = new BehaviorSubject(false);
  /** The pool of the latest run. */
  private readonly core$ = new BehaviorSubject<PoolCore | undefined>(undefined);
  private readonly observers = new Map<Observer, (() => void) | undefined>();

  constructor() {
    this.status$ = inOwnContext(
      this.core$.pipe(switchMap((core) => (core ? statusStream(core) : this.paused$.pipe(map(initialStatus))))),
    );
    this.quorum$ = inOwnContext(this.core$.pipe(switchMap((core) => (core ? core.quorum$ : of(EMPTY_QUORUM)))));
    this.logs$ = inOwnContext(this.core$.pipe(switchMap((core) => core?.logs$ ?? [])));
  }

  get unconsumed(): number {
    return this.core$.value?.unconsumed ?? 0;
  }

  /** Observes the active run and all later ones. Returns the function that stops this. */
  observe(observer: Observer): () => void {
    this.observers.set(observer, this.core$.value?.observe(observer));
    return () => {
      this.observers.get(observer)?.();
      this.observers.delete(observer);
    };
  }

  /** Sets whether runs that start later are paused. */
  setPaused(isPaused: boolean): void {
    this.paused$.next(isPaused);
  }

  /** Applies the state to the pool of a new run, and shows that pool from now on. */
  attach(core: PoolCore): void {
    for (const observer of this.observers.keys()) this.observers.set(observer, core.observe(observer));
    if (this.paused$.value) core.pause();
    this.core$.next(core);
  }
}

/** Returns the status before the first run. */
const initialStatus = (paused: boolean): PoolStatus => withText({ ...INITIAL_STATUS, paused });

const EMPTY_QUORUM: Quorum = { members: [], allIdle: true, allStopped: true };
