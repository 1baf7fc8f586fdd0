import type { Observer } from '../../../base/contract/pool-observer.js';
import type { WorkerId } from '../../../base/contract/task.js';
import { decodeError } from '../../../base/wire/decode-error.js';
import type { EncodedError, UpFrame } from '../../../base/wire/worker-frames.js';

interface Held {
  readonly frame: UpFrame;
  /** Undefined while it is not known. */
  isInterrupted: boolean | undefined;
}

/** Holds an answer with failures until it is known whether a signal has come with it. Later frames of its worker wait. */
export class FailuresAtSignal {
  /** Set while the host listens for signals. */
  doubt: Observer['doubt'];
  private readonly held = new Map<WorkerId, Held[]>();
  private readonly pass: (id: WorkerId, frame: UpFrame, isInterrupted: boolean) => void;

  constructor(pass: FailuresAtSignal['pass']) {
    this.pass = pass;
  }

  receive(id: WorkerId, frame: UpFrame): void {
    const failed = this.doubt && frame.type === 'outcomes' && (frame.failed?.[0] ?? (frame.isFailedWindow && 0));
    const isInDoubt = typeof failed === 'number';
    if (!isInDoubt && !this.held.has(id)) return this.pass(id, frame, false);
    const entry: Held = { frame, isInterrupted: isInDoubt ? undefined : false };
    const frames = this.held.get(id) ?? [];
    frames.push(entry);
    this.held.set(id, frames);
    if (!isInDoubt || frame.type !== 'outcomes') return;
    this.doubt?.(
      new Error('a task has failed', { cause: decodeError(frame.values[failed] as EncodedError) }),
      (reason) => {
        entry.isInterrupted = reason !== undefined;
        this.release(id, false);
      },
    );
  }

  /** Passes on what is decided, or all if the worker is gone. */
  release(id: WorkerId, isGone: boolean): void {
    for (let first = this.held.get(id)?.[0]; first; first = this.held.get(id)?.[0]) {
      if (!isGone && first.isInterrupted === undefined) return;
      const frames = this.held.get(id) as Held[];
      frames.shift();
      if (frames.length === 0) this.held.delete(id);
      this.pass(id, first.frame, first.isInterrupted ?? false);
    }
  }
}
