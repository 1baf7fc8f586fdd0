import { MOST_CARRIED } from '../../../base/interop/claim.js';
import type { HoldingIterator } from '../../../base/interop/held.js';
import { UnwrittenResults } from './unwritten-results.js';

type Options = Parameters<ReadableStream['pipeTo']>[1];

/** Lets a result that is piped from this stream count as taken when it is written, whatever queues lie between. */
export function followWebPipes(source: ReadableStream, results: HoldingIterator): void {
  const { pipeTo, pipeThrough } = source;
  // The methods of the stream itself answer all calls that are wrong.
  const canPipe = (to: unknown): boolean => !source.locked && to instanceof WritableStream && !to.locked;

  /** Writes one result at a time. A web stream does no more than that, so its queue is not needed. */
  async function pipe(
    to: WritableStream,
    options: Options,
    backlog: UnwrittenResults,
    lag: number,
    closing?: () => void,
  ): Promise<void> {
    const writer = to.getWriter();
    const relay = new WritableStream({
      start: (controller) => void writer.closed.catch((error) => controller.error(error)),
      async write(result) {
        const ticket = results.handOverTicket();
        try {
          await writer.write(result);
        } catch (error) {
          backlog.end(false);
          throw error;
        } finally {
          backlog.add(ticket, lag);
        }
      },
      close() {
        closing?.();
        return writer.close();
      },
      abort: (reason) => writer.abort(reason),
    });
    try {
      await pipeTo.call(source, relay, options);
    } finally {
      writer.releaseLock();
    }
  }

  source.pipeTo = (to, options) =>
    canPipe(to) ? pipe(to, options, new UnwrittenResults(), 0) : pipeTo.call(source, to, options);
  source.pipeThrough = ((pair: TransformStream, options: Options) => {
    if (!canPipe(pair?.writable) || !(pair.readable instanceof ReadableStream) || pair.readable.locked)
      return pipeThrough.call(source, pair, options);
    // It does not tell which result a chunk is made of, and may keep any.
    const backlog = new UnwrittenResults();
    const written = new Promise<void>((resolve) => {
      pipe(pair.writable, options, backlog, MOST_CARRIED, resolve).catch(() => backlog.end(false));
    });
    return tailOf(pair.readable, backlog, written);
  }) as ReadableStream['pipeThrough'];
}

/**
 * Returns a stream with the same chunks, which ends `backlog` when its last consumer is done with all of them.
 *
 * @param written - resolves after the last write, while `source` is still open
 */
function tailOf(source: ReadableStream, backlog: UnwrittenResults, written: Promise<void>): ReadableStream {
  let reader: ReadableStreamDefaultReader | undefined;
  let isPiped = false;
  // Somebody reads `source` itself, and will never say when that is done.
  void written.then(() => source.locked && !reader && !isPiped && backlog.end(true));
  const failed = (error: unknown): never => {
    backlog.end(false);
    throw error;
  };
  const unlocked = (): ReadableStream => {
    reader?.releaseLock();
    reader = undefined;
    isPiped = true;
    return source;
  };
  const tail = new ReadableStream(
    {
      async pull(controller) {
        reader ??= source.getReader();
        const { done, value } = await reader.read().catch(failed);
        if (!done) return controller.enqueue(value);
        backlog.end(true);
        controller.close();
      },
      cancel(reason) {
        backlog.end(false);
        return unlocked().cancel(reason);
      },
    },
    { highWaterMark: 0 },
  );
  tail.pipeTo = (to, options) =>
    unlocked()
      .pipeTo(to, options)
      .then(() => backlog.end(true), failed);
  tail.pipeThrough = (pair, options) => tailOf(unlocked().pipeThrough(pair, options), backlog, written);
  return tail;
}
