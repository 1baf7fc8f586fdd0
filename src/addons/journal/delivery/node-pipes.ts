import { finished, type Readable, type Writable } from 'node:stream';
import type { Ticket } from '../../../base/contract/pipeline.js';
import { Claim, MOST_CARRIED } from '../../../base/interop/claim.js';
import { UnwrittenResults } from './unwritten-results.js';

/** A stream that is not ended, such as standard output, has no event for an empty buffer. It is asked this often. */
const POLL_MS = 10;

/** Only this field tells where a stream is piped. */
export const pipesOf = (stream: object): Writable[] =>
  [(stream as { _readableState?: { pipes?: Writable | Writable[] } })._readableState?.pipes ?? []].flat();

/** Whether it gives on what it has written. It does not tell which result a chunk is made of, and may keep any. */
const passesOn = (stream: Writable): boolean =>
  pipesOf(stream).length > 0 || ('_transform' in stream && Reflect.get(stream, 'readableFlowing') !== null);

/** Returns a function that takes the ticket of each result that was just written to `stream`, and releases it in time. */
export function followPipe(source: Readable, stream: Writable): (ticket: Ticket, result: unknown) => void {
  const backlog = new UnwrittenResults();
  const isChain = passesOn(stream);
  afterWritten(source, stream, new Claim((isDone) => backlog.end(isDone)));
  return (ticket, result) => {
    if (stream.errored || stream.destroyed) backlog.end(false);
    // The length is in results or in bytes, and so never less than the number of results that are not empty.
    const lag = isChain ? MOST_CARRIED : (stream.writableLength ?? 0);
    backlog.add(ticket, lag, !stream.writableObjectMode && (result as string | undefined)?.length === 0);
  };
}

/** Releases `claim` when `stream` and all streams behind it have written all that `source` gives, or one has failed. */
function afterWritten(source: Readable, stream: Writable, claim: Claim): void {
  const readable = passesOn(stream);
  let timer: ReturnType<typeof setTimeout> | undefined;
  const settle = (isDone: boolean): void => {
    stopWatching();
    stopWatchingSource();
    clearTimeout(timer);
    claim.release(isDone);
  };
  const poll = (): void => {
    if (stream.writableLength > 0) timer = setTimeout(poll, POLL_MS);
    else settle(!stream.errored && !stream.destroyed);
  };
  const stopWatching = finished(stream, { readable }, (error) => settle(!error));
  const stopWatchingSource = finished(source, { writable: false }, (error) => {
    if (error) settle(false);
    else if (!readable && !stream.writableEnded) poll();
  });
  for (const next of pipesOf(stream)) afterWritten(stream as unknown as Readable, next, claim.join(undefined) as Claim);
}
