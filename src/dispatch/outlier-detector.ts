import type { FailedAttempt } from '../base/contract/outcome.js';
import type { Observer } from '../base/contract/pool-observer.js';
import type { Task, WorkerId } from '../base/contract/task.js';

/** Least number of failures in a row whose tasks must succeed elsewhere, as in Envoy's `consecutive_5xx`. */
const MIN_STREAK = 5;
/** Greatest chance that they fail in a row on a healthy worker, at the rate of the worker on which they succeed. */
const BY_CHANCE = 1e-7;
/** Number of failed tasks that are remembered for a place, and of outcomes after which older ones count half. */
const MEMORY = 512;

interface Health {
  outcomes: number;
  failures: number;
  /** The ids of the tasks that have failed here since the last success and run again. */
  readonly streak: Set<number>;
  /** How many of them have succeeded elsewhere. */
  cleared: number;
  /** Of the last one. */
  error?: unknown;
}

/**
 * Finds sick places, which are workers or hosts: all tasks fail there, and then succeed elsewhere. Tasks that fail
 * everywhere prove nothing, and the more often tasks fail elsewhere, the more proof is needed. The idea is the outlier
 * detection of Envoy.
 */
export class OutlierDetector<Place> implements Observer {
  private readonly places = new Map<Place, Health>();
  /** The places whose last outcome was a failure. */
  private readonly failing = new Map<Place, Health>();
  private minStreak = MIN_STREAK;
  private readonly placeOf: (worker: WorkerId) => Place | undefined;
  private readonly sick: (place: Place, error: unknown) => void;

  constructor(placeOf: (worker: WorkerId) => Place | undefined, sick: (place: Place, error: unknown) => void) {
    this.placeOf = placeOf;
    this.sick = sick;
  }

  done(worker: WorkerId, tasks: readonly Task[]): void {
    const place = this.placeOf(worker);
    if (place === undefined) return;
    const here = this.count(place, tasks.length, 0);
    if (this.failing.size === 0) return;
    // A place that has recovered by itself points to an outage, which may be over for the others as well.
    if (here.streak.size >= MIN_STREAK) for (const each of this.failing.keys()) this.endStreak(each);
    this.endStreak(place);
    const rate = (here.failures + 1) / (here.outcomes + 2);
    for (const { id, history } of tasks) {
      if (!history) continue;
      for (const [other, there] of this.failing) {
        if (!there.streak.has(id) || ++there.cleared < this.minStreak || rate ** there.cleared > BY_CHANCE) continue;
        // If it has never worked, the last replacement may not have helped, and the next is in no hurry.
        this.minStreak = there.failures === there.outcomes ? Math.min(2 * this.minStreak, MEMORY / 2) : MIN_STREAK;
        this.forget(other);
        this.sick(other, there.error);
      }
    }
  }

  failed(_task: Task, { workerId }: FailedAttempt): void {
    const place = this.placeOf(workerId);
    if (place !== undefined) this.count(place, 1, 1);
  }

  retried(task: Task, last: FailedAttempt): void {
    // A solver that asks to run a task later has not failed, and the history shows that.
    if (task.history?.at(-1) !== last) return;
    const worker = last.workerId;
    const place = this.placeOf(worker);
    if (place === undefined) return;
    const here = this.count(place, 1, 1);
    here.error = last.error.cause ?? last.error;
    this.failing.set(place, here);
    // The oldest are the first to run again, but may fail everywhere. So half of the set stays, and half moves on.
    if (here.streak.size >= MEMORY) for (const each of [...here.streak].slice(MEMORY / 2)) here.streak.delete(each);
    here.streak.add(task.id);
  }

  /** Call this when a place is gone. */
  forget(place: Place): void {
    this.places.delete(place);
    this.failing.delete(place);
  }

  private endStreak(place: Place): void {
    const health = this.failing.get(place);
    if (!health) return;
    this.failing.delete(place);
    health.streak.clear();
    health.cleared = 0;
  }

  private count(place: Place, outcomes: number, failures: number): Health {
    let health = this.places.get(place);
    if (!health) {
      health = { outcomes: 0, failures: 0, streak: new Set(), cleared: 0 };
      this.places.set(place, health);
    }
    const kept = health.outcomes > MEMORY ? 0.5 : 1;
    health.outcomes = health.outcomes * kept + outcomes;
    health.failures = health.failures * kept + failures;
    return health;
  }
}
