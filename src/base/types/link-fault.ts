/** A fault that is injected into the messages between a pool and an inline worker. */
export interface LinkFault {
  /**
   * One-based position of the affected frame (message) in its direction. Every frame counts. A pool sends mainly
   * `tasks`, `abort`, `broadcast` and `stop`; a worker sends mainly `ready`, `outcomes` and `stopped`. Tasks that
   * stream results add `credit` and `parts`.
   */
  readonly frame: number;
  /** Direction of the affected frame. Frames are counted separately for each direction and each worker. */
  readonly direction: 'to-worker' | 'from-worker';
  /**
   * What happens to the frame:
   * - `lose`: it never arrives. The pool waits for the answer until one of its timeouts expires.
   * - `delay`: it arrives `duration` later. Frames that were sent after it are delayed as well, so the order is kept.
   * - `duplicate`: it arrives twice. Its tasks still start only once. A frame that cannot be copied, for example
   *   because it transfers a port, arrives once.
   * - `crash`: the worker is lost at this frame. Frames that the worker sent earlier still arrive.
   */
  readonly do: 'lose' | 'delay' | 'duplicate' | 'crash';
  /**
   * Length of a `delay` fault, a positive number of milliseconds. Required for `delay`, and not allowed for other
   * faults. Uses virtual time inside `TestScheduler.run`.
   */
  readonly duration?: number | undefined;
  /** Id of the affected worker. The first worker has id 1, and a replacement gets a new id. Default: every worker. */
  readonly worker?: number | undefined;
}
