import { warn } from '#platform';
import { describeThrown } from '../../base/errors/describe-thrown.js';

const FAILURE_THRESHOLD = 3;
const MIN_PAUSE_MS = 50;
const MAX_PAUSE_MS = 5_000;
/** Other consumers are assumed to exist for this long after the last sign of one. */
const PEER_TIMEOUT_MS = 60_000;
/** A few bad tasks in a row are common, so there is a warning only once the pause has grown to this. */
const WARNING_PAUSE_MS = 16 * MIN_PAUSE_MS;

/**
 * Slows down fetching after consecutive failures. A broken machine fails faster than the others succeed, so it would
 * otherwise take most of the tasks. The pause grows only if there are other consumers to take them instead.
 */
export class Backoff {
  private readonly label: string;
  private failures = 0;
  private pause = 0;
  private resumeAt = 0;
  private hasFetched = false;
  private peerSeenAt = -Infinity;

  constructor(label: string) {
    this.label = label;
  }

  /** Whether tasks keep failing here while there are other consumers. */
  get isUnhealthy(): boolean {
    return this.failures >= FAILURE_THRESHOLD && this.hasPeers;
  }

  get hasPeers(): boolean {
    return performance.now() - this.peerSeenAt < PEER_TIMEOUT_MS;
  }

  /** Returns how many messages may be fetched now. */
  get limit(): number {
    if (performance.now() < this.resumeAt) return 0;
    return this.isUnhealthy ? 1 : Infinity;
  }

  sawPeer(): void {
    this.peerSeenAt = performance.now();
  }

  /** An unhealthy consumer also pauses after each message, or it would fill all its slots before the first one fails. */
  received(): void {
    this.hasFetched = true;
    if (this.isUnhealthy) this.extendPause();
  }

  succeeded(): void {
    this.failures = this.pause = this.resumeAt = 0;
  }

  failed(error: unknown): void {
    // Tasks that were fetched together lengthen the pause only once.
    if (++this.failures < FAILURE_THRESHOLD || !this.hasFetched) return;
    this.hasFetched = false;
    this.pause = this.isUnhealthy ? Math.min(2 * (this.pause || MIN_PAUSE_MS), MAX_PAUSE_MS) : MIN_PAUSE_MS;
    this.extendPause();
    if (this.pause !== WARNING_PAUSE_MS) return;
    warn(
      `${this.failures} tasks of ${this.label} have failed in a row, so this process fetches less often until one succeeds. The last error was ${describeThrown(error)}`,
    );
  }

  private extendPause(): void {
    this.resumeAt = performance.now() + this.pause;
  }
}
