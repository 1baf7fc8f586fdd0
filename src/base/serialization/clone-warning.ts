import type { TransferList } from '../types/transfer-list.js';
import type { CloneFault } from './clone-fault.js';
import { findCloneLoss } from './find-clone-loss.js';

/** Carries a warning from a worker or a scheduler thread to the pool's `CloneWarning`. */
export interface CloneLossFrame {
  readonly type: 'clone-loss';
  readonly loss: string;
}

export const describeLoss = (root: string, { steps, what }: CloneFault): string => `${root}${steps.join('')} ${what}`;

/** Reports the first value that cloning would change. Later values are not checked, so they cost nothing. */
export class CloneWarning {
  hasWarned = false;
  private readonly emit: (loss: string) => void;

  constructor(emit: (loss: string) => void) {
    this.emit = emit;
  }

  check(root: string, value: unknown, transferred?: TransferList): void {
    const fault = !this.hasWarned && findCloneLoss(value, transferred);
    if (fault) this.report(describeLoss(root, fault));
  }

  report(loss: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.emit(loss);
  }
}

/** Creates the check for another thread. It forwards to the pool, which warns once for all of its workers. */
export const forwardedWarning = (post: (frame: CloneLossFrame) => void): CloneWarning =>
  new CloneWarning((loss) => post({ type: 'clone-loss', loss }));
