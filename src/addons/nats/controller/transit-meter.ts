/** The first answers run code that is not compiled yet. */
const MIN_SAMPLES = 16;
/** A longer time is that of a fault, or of a large payload. */
const MAX_TRANSIT_MS = 100;
/** Weight of one answer in the mean of all hosts. */
const WEIGHT = 0.1;
/** The plan hears only of changes by more than this share. */
const TOLERANCE = 0.2;

/**
 * Estimates how long a task and its answer travel. For each host the shortest time counts: a longer one includes waits
 * behind other tasks, and would grow with each task that is sent ahead because of it.
 */
export class TransitMeter {
  private readonly ofHost = new WeakMap<object, { shortestMs: number; samples: number }>();
  private meanMs = 0;
  private toldMs = 0;

  /** Returns the new estimate in ms if it has changed. */
  measured(host: object, ms: number): number | undefined {
    const known = this.ofHost.get(host) ?? { shortestMs: MAX_TRANSIT_MS, samples: 0 };
    this.ofHost.set(host, known);
    known.shortestMs = Math.max(0, Math.min(known.shortestMs, ms));
    if (++known.samples < MIN_SAMPLES) return undefined;
    this.meanMs += WEIGHT * (known.shortestMs - this.meanMs);
    if (Math.abs(this.meanMs - this.toldMs) <= TOLERANCE * this.toldMs) return undefined;
    this.toldMs = this.meanMs;
    return this.meanMs;
  }
}
