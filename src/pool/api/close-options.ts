import { checkAll, oneOf, or } from '../../platform/option-rules.js';

/** Options of `Pool.close` and `WorkerPool.drain`. */
export interface CloseOptions {
  /**
   * What happens to tasks that were accepted but have not started:
   * - `finish`: they are solved as well.
   * - `cancel`: they are cancelled. Their calls reject with `PoolClosedError`, and their streams report them to
   *   `onInterrupted`.
   *
   * Default `finish`.
   */
  readonly waiting?: 'cancel' | 'finish' | undefined;
}

/** @throws OptionError: an option is unknown or invalid */
export const cancelsWaiting = (options: CloseOptions | undefined): boolean =>
  // An event handler is called with an event, or the name of a signal.
  options?.constructor === Object && checkAll(options, { waiting: or(oneOf('cancel', 'finish')) }).waiting === 'cancel';
