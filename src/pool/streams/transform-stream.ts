import { captureContext } from '#platform';
import { PoolClosedError } from '../../base/errors/error-classes.js';
import type { Writing, WrittenSource } from '../../scheduler/adapters/from-writable-stream.js';
import { type BeginIteration, ResultIterator } from './result-iterator.js';
import type { StreamJournal } from './stream-journal.js';

/**
 * Creates a pair of web streams: tasks are written to one, results are read from the other. The first write or read
 * starts the stream of tasks.
 *
 * An error ends both streams. If one of them is aborted or cancelled, the other one fails with the same reason.
 */
export function createTransformStream<T, R>(
  write: (writing: Writing) => WrittenSource<T>,
  begin: (written: WrittenSource<T>) => BeginIteration,
  journal: StreamJournal | undefined,
): TransformStream<T, R> {
  const written = write({
    begin: () => iteration.begin(),
    aborted(reason) {
      iteration.begin();
      iteration.cancel(reason);
    },
  });
  const iteration = new ResultIterator<R>(
    (consumer, inContext, ended) =>
      begin(written)(consumer, inContext, (ending) => {
        written.refuse(ending ? ending.error : new PoolClosedError('the pool is closed: it takes no more tasks'));
        ended(ending);
      }),
    // Capture the context here: streams call each other, so the first write or read may come from any context.
    captureContext(),
  );
  const readable = new ReadableStream<R>(
    {
      async pull(controller) {
        const step = await iteration.next();
        if (step.done) controller.close();
        else controller.enqueue(step.value);
      },
      cancel(reason) {
        written.refuse(reason);
        return iteration.leave(reason);
      },
    },
    // Unread results stay in the pool, where they count against `resultCapacity`.
    { highWaterMark: 0 },
  );
  const pair = { readable, writable: written.writable };
  return (journal?.withPipes(iteration, pair) as typeof pair | undefined) ?? pair;
}
