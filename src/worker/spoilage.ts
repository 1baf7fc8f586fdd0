import type { LeaseId } from '../base/contract/task.js';
import { TRAP } from '../base/wire/encode-error.js';
import type { WorkerInit } from '../base/wire/handshake.js';
import type { EncodedPart } from '../base/wire/worker-frames.js';
import { ErrorSnapshot } from './error-snapshot.js';

/** Knows whether a task has spoiled its worker, and so which failures are not the fault of their tasks. */
export class Spoilage {
  isSpoiled = false;
  /** Tasks that have made a fresh worker necessary. Their next failure is their own. */
  private readonly asking = new Set<LeaseId>();
  private readonly welcome: WorkerInit;
  private readonly spoiled: (isBroken: boolean) => void;

  constructor(welcome: WorkerInit, spoiled: (isBroken: boolean) => void) {
    this.welcome = welcome;
    this.spoiled = spoiled;
  }

  /** See `TaskContext.recycleWorker`. */
  ask(lease: LeaseId): void {
    this.asking.add(lease);
    this.spoil(false);
  }

  /** Copies what a task has thrown. Call it once for each failure, as early as possible: the first one gets the blame. */
  failure(lease: LeaseId, thrown: unknown): ErrorSnapshot {
    const snapshot = new ErrorSnapshot(thrown, this.welcome);
    const { encoded } = snapshot;
    if (this.isSpoiled && !this.asking.delete(lease)) (encoded[0] as EncodedPart).isExcused = true;
    if (encoded.some((part) => this.spoils(part))) this.spoil(true);
    return snapshot;
  }

  /** Looks at what a task has thrown after it was given up. Its failure, which is yet to come, is its own. */
  dropped(lease: LeaseId, thrown: unknown): void {
    if (!new ErrorSnapshot(thrown, this.welcome).encoded.some((part) => this.spoils(part))) return;
    this.asking.add(lease);
    this.spoil(true);
  }

  private spoils(part: EncodedPart): boolean {
    const marks = part.kind === 'error' ? [...part.names, part.fields.get('code')] : [];
    return marks.some((mark) => mark === TRAP || this.welcome.recycleOn?.includes(mark as string));
  }

  private spoil(isBroken: boolean): void {
    if (this.isSpoiled && !isBroken) return;
    this.isSpoiled = true;
    this.spoiled(isBroken);
  }
}
