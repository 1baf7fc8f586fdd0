import type { LeaseId } from '../base/contract/task.js';
import { type RunningLease, tagOf } from '../base/wire/shared-lease-state.js';
import type { DownFrame, OutcomesFrame } from '../base/wire/worker-frames.js';

/** Tells when to end a worker whose functions cannot see that their task is aborted. */
export class AbortedTasks {
  /** The tags of aborted leases, and whether each was running at the last look. */
  private readonly aborted = new Map<number, boolean>();
  /** Tasks that give several results. The worker closes them itself. */
  private readonly closable = new Set<number>();
  /** Tasks that have moved something, so they could not run again. */
  private readonly moved = new Set<number>();

  sent(frame: DownFrame, hasMoved: boolean): void {
    if (frame.type === 'tasks' && hasMoved) this.moved.add(tagOf(frame.first));
    if (frame.type !== 'abort') return;
    for (const tag of frame.leases.map(tagOf)) {
      this.aborted.set(tag, false);
      this.moved.delete(tag);
    }
  }

  emits(lease: LeaseId): void {
    this.closable.add(tagOf(lease));
  }

  /** Called with leases that were answered or taken back. */
  ended(leases: OutcomesFrame['leases'] | readonly LeaseId[], count: number): void {
    const { aborted, closable, moved } = this;
    for (let at = 0; at < count && aborted.size + closable.size + moved.size > 0; at++) {
      const tag = tagOf(typeof leases === 'number' ? leases + at : (leases[at] as LeaseId));
      for (const tags of [aborted, closable, moved]) tags.delete(tag);
    }
  }

  /** Whether an aborted task runs at this look and at the one before. A shorter task ends sooner than a new worker starts. */
  isStuck(running: () => readonly RunningLease[] | undefined): boolean {
    if (this.aborted.size === 0 || this.moved.size > 0) return false;
    for (const { tag } of running() ?? []) {
      if (this.closable.has(tag) || !this.aborted.has(tag)) continue;
      if (this.aborted.get(tag)) return true;
      this.aborted.set(tag, true);
    }
    return false;
  }
}
