import { Observable, type Subscriber } from 'rxjs';
import type { SourceSink } from '../base/contract/source.js';
import { setInlet } from '../pipeline/subscriber-chain.js';
import { OverflowBuffer, type Pusher } from './overflow-buffer.js';
import { reportReleaseError } from './release-error.js';

/**
 * Subscribes at once to the Observable that `make` returns, and buffers its values until there are credits. An error
 * thrown by `make` counts as a failure of the scheduler.
 */
export function openPushed<T>(
  sink: SourceSink<T>,
  policy: Omit<Pusher, 'stop'>,
  make: (gate: OverflowBuffer<T>) => Observable<T>,
): OverflowBuffer<T> {
  let subscriber: Subscriber<T> | undefined;
  const stop = (): void => {
    try {
      subscriber?.unsubscribe();
    } catch (error) {
      reportReleaseError(policy.stage, error);
    }
  };
  const gate = new OverflowBuffer(sink, { ...policy, stop });
  sink.opening?.(gate);
  // The wrapper sets `subscriber` before the first value, because the source may be stopped during the subscription.
  const pushed$ = new Observable<T>((own) => {
    subscriber = own;
    setInlet(own, gate.inlet);
    const made$ = make(gate);
    if (!own.closed) gate.upstream.subscribe(made$, own);
  });
  pushed$.subscribe({
    next: (value) => gate.push(value),
    error: (error) => gate.fail(error),
    complete: () => gate.end(),
  });
  gate.subscribed();
  return gate;
}
