import type { PoolStatus } from '../../../base/contract/pool-status.js';
import type { Task } from '../../../base/contract/task.js';
import type { Answer, Fingerprint, Joined, TaskNames } from '../protocol/messages.js';

/** What the journal of a run adds to a batch. */
export interface JournalEntries {
  readonly names: TaskNames;
  readonly input: Fingerprint;
  /** How many results of each task earlier controllers have delivered; undefined if none. */
  readonly given: readonly number[] | undefined;
  /** How long each task must still wait for the retry that an earlier controller has planned; undefined if none. */
  readonly waitMs: readonly number[] | undefined;
}

/** The journal of a stored run, as the crew sees it. */
export interface JournalPort {
  /** Whether hosts finish their tasks for the next controller if this one ends early. */
  keepsTasks(): boolean;
  /** Calls `admitted` when the host is on record, so that the next controller will ask it what it holds. */
  admit(hostId: string, joined: Joined, admitted: () => void): void;
  /** The versions of the worker file that have served the run, under any controller. */
  versions(): Set<string>;
  hostGone(hostId: string): void;
  leasing(tasks: readonly Task[]): JournalEntries;
  /** Sees each answer before the pool does. Returns what the pool is to get. */
  answered(answer: Answer, bytes: number, position: number): Answer;
  /** Adds what earlier controllers have done. */
  describe(status: PoolStatus): Partial<PoolStatus>;
}
