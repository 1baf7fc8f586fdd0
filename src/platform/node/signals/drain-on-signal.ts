import { asyncScheduler, type Observable, type SchedulerLike, type Subscription } from 'rxjs';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { Signals } from '../../platform-types.js';
import { DeferredFailures } from './deferred-failures.js';

/** Time in which a repeated signal is ignored. One Ctrl-C may arrive twice: from the terminal, and from `npm`, which forwards it. */
const DUPLICATE_SIGNAL_MS = 100;

/** A pool that can be drained and terminated. */
export interface Drainable {
  readonly isActive$: Observable<boolean>;
  observe?(observer: Observer): () => void;
  /** Returns the number of finished results that wait for their consumer. The timeout restarts while it changes. */
  readonly unsaved?: (() => number) | undefined;
  drain(signal: string): void;
  /** @param immediately - whether to end the workers without time for `teardown` */
  terminate(reason: DOMException, immediately: boolean): void;
}

/** The signals that drain a pool, and the timeout in ms. */
export interface DrainOn {
  readonly timeout: number;
  readonly signals: readonly string[];
}

/**
 * Drains a pool when the process gets a signal. It listens while the pool is running. Returns a function that removes
 * the listeners.
 *
 * @param process - undefined if the platform has no signals; then nothing happens
 */
export function drainOn(
  pool: Drainable,
  { timeout, signals }: DrainOn,
  process: Signals | undefined,
  clock: SchedulerLike = asyncScheduler,
): () => void {
  if (!process) return () => undefined;
  let removeListeners: (() => void)[] = [];
  let failures: DeferredFailures | undefined;
  let deadline: Subscription | undefined;
  let first: { readonly signal: string; readonly at: number } | undefined;

  const terminate = (reason: string, immediately = false): void =>
    pool.terminate(new DOMException(reason, 'AbortError'), immediately);
  const startDeadline = (signal: string): void => {
    const before = pool.unsaved?.();
    deadline = clock.schedule(() => {
      if (before && pool.unsaved?.() !== before) startDeadline(signal);
      else terminate(`the pool was not drained within ${timeout} ms of ${signal}`);
    }, timeout);
  };
  const onSignal = (signal: string): void => {
    if (first) {
      if (signal === first.signal && clock.now() - first.at < DUPLICATE_SIGNAL_MS) return;
      return terminate(`${signal} was received while the pool was draining because of ${first.signal}`, true);
    }
    first = { signal, at: clock.now() };
    process.exitCode(128 + (process.number(signal) ?? 0));
    startDeadline(signal);
    pool.drain(signal);
    failures?.end(signal);
  };
  const listen = (): void => {
    removeListeners = [...new Set(signals)].map((signal) => process.listen(signal, () => onSignal(signal)));
    failures = new DeferredFailures();
    if (pool.observe) removeListeners.push(pool.observe(failures));
  };
  const reset = (): void => {
    for (const stop of removeListeners.splice(0)) stop();
    deadline?.unsubscribe();
    first = undefined;
    failures?.end();
  };

  const watch = pool.isActive$.subscribe((isActive) => (isActive ? listen() : reset()));
  return () => {
    watch.unsubscribe();
    reset();
  };
}
