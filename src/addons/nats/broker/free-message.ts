import { Buffer } from 'node:buffer';
import { MessageChannel, type MessagePort } from 'node:worker_threads';

/** More than a socket gives at once, so the client has put such a message together in a buffer of its own. */
const MIN_BYTES = 2 ** 17;

/**
 * Returns a function that frees the memory of a large message, by moving it into a closed port. V8 would start a full
 * garbage collection for every few megabytes of dead buffers, which takes longer than sending them.
 */
export function messageFreer(): (bytes: Uint8Array) => void {
  let nowhere: MessagePort | undefined;
  return (bytes) => {
    if (bytes.length < MIN_BYTES || bytes.length < Buffer.poolSize || bytes.byteOffset > 0) return;
    nowhere ??= closedPort();
    // The client copies what was published in a microtask, which comes before this one.
    queueMicrotask(() => nowhere?.postMessage(undefined, [bytes.buffer as ArrayBuffer]));
  };
}

function closedPort(): MessagePort {
  const { port1 } = new MessageChannel();
  port1.close();
  return port1;
}
