/**
 * The state of a worker or a scheduler (task source) in a pool's `Quorum`.
 *
 * A worker goes `starting → idle ⇄ busy → stopping → stopped`, or to `lost` from any state. It is `stopped` or `lost` only
 * once its thread or process is gone. Its replacement is `starting` before that is reported, even if its start is delayed.
 *
 * A scheduler is `busy` until it has finished, then `stopped`. A scheduler in a dedicated thread (`fromThread`) is
 * `starting` first, `busy` while requested tasks are outstanding, `idle` while no tasks are requested, `stopping` until
 * its thread has ended, then `stopped`. If its thread dies, it is `lost`.
 */
export type MemberState = 'starting' | 'idle' | 'busy' | 'stopping' | 'stopped' | 'lost';

/** One member of the quorum: a scheduler or a worker. */
export type Member = {
  /** Unique name in the pool, such as `scheduler-1` or `worker-3`. */
  readonly id: string;
  /** Kind of the member. */
  readonly kind: 'scheduler' | 'worker';
  readonly state: MemberState;
};

/** The states of all schedulers and workers of a pool at one moment. */
export interface Quorum {
  readonly members: readonly Member[];
  /**
   * Whether no member is working: each of them is idle, stopped or lost. This does not mean that the work is finished,
   * because it also happens briefly while a task is handed over.
   */
  readonly allIdle: boolean;
  /** Whether every member is stopped or lost. It is false while a replacement for a worker is due. */
  readonly allStopped: boolean;
}
