// How a job ends that a graceful shutdown has _cut short_: it has input left unread, or tasks that were cancelled.
//
// 1. With `onInterrupted`, that callback decides. After the program's own `drain()`, unread input alone is expected.
// 2. Otherwise the job ends with an error. But the pool's Observable completes, so that operators such as `bufferCount`
//    flush and `retry` does not start over. Only the last subscriber gets the error, in place of that completion.
// 3. The error may end the process, so it waits for the shutdowns of all pools, for at most `stopTimeout`.
//    That of a loop waits only for its own pool to stop, because loops nest, and save in their `finally` blocks.
// 4. An operator that first emits at its end, as `reduce` does, has seen only a part, and so acknowledges nothing.
//    The tasks of a queue are exempt, because no run sees all of them.
//
// A `for await` loop always gets the error. Any other subscriber gets a warning, and in these cases nothing else:
//
// - A queue ends in no other way, and neither does a source that pushes, unless it has lost tasks.
// - A later pool has stopped this one, and reports that itself.
// - The subscriber has no callback for errors, or may pass the results on to steps that an error would empty.

import { count, type Observable, takeUntil, timer } from 'rxjs';
import { warn } from '#platform';
import { SERVER } from '#server';
import { markCutShort } from '../backpressure/acknowledgement/operator-tickets.js';
import { detachObserver, handlesErrorsLast } from '../backpressure/rxjs-internals.js';
import { chainsAfter, inletOf, isInInnerStream } from '../backpressure/subscriber-chain.js';
import type { ChainSubscriber } from '../backpressure/types.js';
import { type Ending, errorDelays } from '../operators/pausable-observable.js';
import { isPulled } from '../scheduler/from-observable.js';
import type { Engine } from './engine-interface.js';
import { innerStreamError } from './interruption.js';
import { runningShutdowns } from './running-shutdowns.js';
import type { StreamInput } from './stream-input.js';
import type { StreamContext, StreamOutput } from './stream-output.js';

type EndedStream = StreamContext & { readonly input: StreamInput; readonly output: StreamOutput };

/**
 * Called when a stream ends without an error of its own. If it was cut short, tells the user.
 *
 * @returns the error with which the stream itself ends, or undefined if it completes. `isGraceful` marks an error that
 *   only reports the shutdown, and is no failure of the pool.
 */
export function reportIfCutShort(stream: EndedStream): Ending {
  const { input, output, definition, engine } = stream;
  const { outlet } = output;
  const error = input.interruptionError();
  const shutdown = input.interruption?.shutdown;
  if (!error || !shutdown) return undefined;

  // The callback accepts the partial result by returning, or rejects it by throwing.
  const { onInterrupted } = definition.options;
  try {
    stream.destination.inContext(() => onInterrupted?.(error));
  } catch (thrown) {
    return { error: thrown, isGraceful: true };
  }
  if (onInterrupted) return undefined;

  // If a stream inside an operator such as `concatMap` completed, its partial results would pass for all of them.
  const isCutInnerStream = input.isSharedPoolClosing && outlet?.connections.some(isInInnerStream);
  if (isCutInnerStream) return { error: innerStreamError(error), isGraceful: true };

  // The program has called `drain()`, or a later pool has stopped this one.
  const { isWanted, isOwnDrain } = shutdown;
  const hasLostNoTask = error.cancelledTasks.length === 0;
  if ((isWanted && error.cancelled === 0) || (isOwnDrain && hasLostNoTask)) return undefined;

  if (input.isSharedPoolClosing) errorDelays.set(error, untilCompleted(engine.shutdown.stopped$, engine));
  // Without an outlet, the consumer is a `for await` loop, which throws after its last result.
  if (!outlet) return { error };

  const isQueue = 'wrapStream' in definition.open;
  const onlyWarns = isWanted || isQueue || (!isPulled(definition.scheduler) && hasLostNoTask);
  let hasLoop = false;
  for (const chain of chainsAfter(outlet)) {
    if (SERVER && !isQueue) chain.forEach(markCutShort);
    const last = chain.at(-1) as ChainSubscriber;
    const inlet = inletOf(last);
    if (inlet?.iteration) {
      hasLoop = true;
      last.complete = () => last.error(error);
    } else if (!onlyWarns && !inlet?.outlet && handlesErrorsLast(last)) {
      last.complete = () => {
        // The pipeline must close first, because it is a part of the shutdown that it waits for.
        const observer = detachObserver(last);
        untilCompleted(runningShutdowns(), engine).subscribe({ complete: () => observer?.error(error) });
      };
    }
  }
  // Even a subscriber that is due the error may leave before the end, as `firstValueFrom` does.
  if (!hasLoop) {
    warn(
      'REARGUARD_INTERRUPTED',
      'The pool was shut down before all tasks had run, so the results are incomplete. To accept that, pass an ' +
        'onInterrupted callback in the options. To get an error before steps such as reduce emit a partial ' +
        `result, throw from that callback. Details: ${error.message}`,
    );
  }
  return undefined;
}

/** Completes with `shutdown$`, but after `stopTimeout` at the latest, because that may be waiting for this job. */
const untilCompleted = (shutdown$: Observable<unknown>, { options, clock }: Engine): Observable<unknown> =>
  timer(options.stopTimeout, clock).pipe(takeUntil(shutdown$.pipe(count())));
