import {
  createPool,
  type Outcome,
  type Pool,
  pullFrom,
  type Scheduler,
  type SolveOptions,
  solveWith,
  type WorkerOf,
} from 'rearguard';
import { finalize, firstValueFrom, ignoreElements, Observable, race, Subject, timer } from 'rxjs';
import type solver from './tile.worker.ts';
import {
  distance,
  type Painted,
  type Point,
  type Size,
  STEPS,
  type Tile,
  tileAt,
  tilesOf,
  type View,
} from './tiles.js';

/** Limits both the waiting tiles and the waiting results. It is small, so that you can see the scheduler wait. */
const QUEUE_CAPACITY = 32;
/** The time that the slow consumer takes for each result. */
const SLOW_CONSUMER_MS = 150;
const MAX_WORKERS = 8;

/** The priority of a tile: coarse tiles come before fine ones, and near ones before distant ones. */
const urgency = (tile: Tile, nearTo: Point, { width, height }: Size): number =>
  STEPS.indexOf(tile.step) * -5 - (4 * distance(tile, nearTo)) / Math.hypot(width, height);

/** The pool, and the workers that its factory has made. */
export class Renderer {
  readonly size: number = Math.min(MAX_WORKERS, Math.max(2, navigator.hardwareConcurrency ?? 2));
  /** How many unsettled tiles a view may have, and how many results. Each worker adds one to `queueCapacity`. */
  readonly capacity: number = QUEUE_CAPACITY + this.size;
  readonly pool: Pool<Tile, Painted>;
  private readonly threads: Worker[] = [];

  constructor() {
    const worker: WorkerOf<typeof solver> = (): Worker => {
      const thread = new Worker(new URL('./tile.worker.ts', import.meta.url), { type: 'module', name: 'tiles' });
      this.threads.push(thread);
      return thread;
    };
    this.pool = createPool(worker, { size: this.size, queueCapacity: QUEUE_CAPACITY });
  }

  /** All tiles of a view, at every level of detail. Unsubscribing cancels those that are not done. */
  draw(view: View, size: Size, pointer: () => Point, isSlow: () => boolean): Observable<Outcome<Tile, Painted>> {
    const ended$ = new Subject<void>();
    // A result is buffered until it is processed, so the delay must not outlast its view.
    const delay = () => firstValueFrom(race(timer(SLOW_CONSUMER_MS), ended$));
    return this.outcomes(() => tilesOf(view, size, pointer()), {
      priority: (tile) => urgency(tile, pointer(), size),
      // The pool awaits a promise, so later results wait in its buffer.
      processResult: (painted) => (isSlow() ? delay().then(() => painted) : painted),
      // A picture that a drain has cut short must not be shown as complete.
      onInterrupted(reason) {
        throw reason;
      },
    }).pipe(finalize(() => ended$.next()));
  }

  /** Sends a tile that kills every worker that runs it. */
  poison(view: View, size: Size, { x, y }: Point): Observable<Outcome<Tile, Painted>> {
    const tile = tileAt(view, size, x, y);
    return this.outcomes([{ ...tile, poisoned: true }]);
  }

  /** The pool numbers its workers in the order in which they were made. */
  kill(workerId: number): void {
    this.threads[workerId - 1]?.postMessage('die');
  }

  /** Emits the outcome of each tile, so that the page can also show the failed ones. */
  private outcomes(tiles: Scheduler<Tile>, options?: SolveOptions<Tile, Painted>): Observable<Outcome<Tile, Painted>> {
    return new Observable((subscriber) => {
      const onOutcome = (outcome: Outcome<Tile, Painted>) => subscriber.next(outcome);
      return pullFrom(tiles)
        .pipe(solveWith(this.pool, { ...options, onOutcome }), ignoreElements())
        .subscribe(subscriber);
    });
  }
}
