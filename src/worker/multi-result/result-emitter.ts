/** What an emitter needs from the task runner. */
export interface EmitterPort {
  /** Milliseconds, with fractions. */
  now(): number;
  /** The credit in shared memory, or 0. It also grows during a loop that lets no frame in. */
  credit(): number;
  /** Whether a result is half written, and one of its getters runs. Nothing may be sent then. */
  isWriting(): boolean;
  /** Sends a result, or calls `giveUp` if it cannot be cloned. The emitter has checked its quota. */
  part(value: unknown): void;
  /** Copies a result that has to wait behind `ahead` others. Throws if it cannot be cloned. */
  snapshot(value: unknown, ahead: number): unknown;
  /** Copies an error, for a later call of `failed`. */
  snapshotError(error: unknown): unknown;
  /** Reports an error that came after the attempt was given up. It may have spoiled the worker. */
  dropped(error: unknown): void;
  /** Sends buffered answers, lets waiting frames in, then calls `work`. */
  pause(work: () => void): void;
  /** Reports that the emitter waits for credit, or that it no longer does. */
  waits(isWaiting: boolean): void;
  /** Reports the end of the results. It is the last call. */
  ended(): void;
  /** Reports that the attempt has failed. It is the last call. */
  failed(error: unknown): void;
}

/** Counts the results that an attempt may send. Results that an earlier attempt delivered are skipped and need no credit. */
export class Quota {
  private allowed: number;
  private toSkip: number;
  private sent = 0;

  constructor(allowed: number, toSkip: number) {
    this.allowed = allowed;
    this.toSkip = toSkip;
  }

  /** Whether there is no credit for another result. */
  get isSpent(): boolean {
    return this.toSkip === 0 && this.sent >= this.allowed;
  }

  allow(until: number): void {
    this.allowed = Math.max(this.allowed, until);
  }

  /** Counts a result. Returns false if it must be skipped. */
  take(): boolean {
    if (this.toSkip > 0) {
      this.toSkip--;
      return false;
    }
    this.sent++;
    return true;
  }
}

/** Pulls results from a value that a solver returned, as long as there is credit. */
export abstract class ResultEmitter {
  /** Whether the attempt has ended or is about to. No more results are pulled then. */
  protected over = false;
  private waiting = false;
  protected readonly quota: Quota;
  protected readonly port: EmitterPort;

  constructor(quota: Quota, port: EmitterPort) {
    this.quota = quota;
    this.port = port;
  }

  abstract start(): void;

  /**
   * Raises the credit.
   *
   * @param until - number of results that may be sent in total
   */
  abstract allow(until: number): void;

  /** Closes the origin of the results once and fails with `reason`. It does nothing if the emitter has already ended or failed. */
  abstract giveUp(reason: unknown): void;

  protected wait(isWaiting: boolean): void {
    if (isWaiting === this.waiting) return;
    this.waiting = isWaiting;
    this.port.waits(isWaiting);
  }

  protected end(): void {
    this.finish(() => this.port.ended());
  }

  protected fail(error: unknown): void {
    if (this.over) this.port.dropped(error);
    else this.finish(() => this.port.failed(error));
  }

  /** Calls `how` unless the emitter is already over. */
  protected finish(how: () => void): void {
    if (this.over) return;
    this.over = true;
    how();
  }
}
