import { types } from 'node:util';
import { MessageChannel } from 'node:worker_threads';
import { copyOfBytes } from '../../base/serialization/value-writer.js';
import type { TransferList } from '../../base/types/transfer-list.js';
import type { ThreadEvents } from '../platform-types.js';

/** One in this many messages is deferred until its port is drained. */
const MESSAGES_PER_TURN = 4;

/**
 * Lets the event loop turn between the messages of a thread. All events keep their order.
 *
 * Node delivers up to 1,000 messages of a port in one turn, including those that arrive meanwhile. A worker that is
 * faster than this thread would keep timers, sockets and other workers waiting that long. A message is therefore
 * deferred periodically, along with all later ones. The worker then gets no new tasks, and the turn ends.
 *
 * A message that carries natively cloned values is always deferred. It was sent in the middle of a batch, so the
 * following messages can be handled together with it.
 */
export function paceMessages(events: ThreadEvents): ThreadEvents {
  if (process.versions.bun || process.versions.deno) return events;
  const waiting: unknown[] = [];
  /** Carries a signal for each message that waits. Fake timers would hold back `setImmediate`, even after their test. */
  let signals: MessageChannel | undefined;
  let count = 0;
  const deliver = (): void => {
    if (waiting.length === 0) return;
    const message = waiting.shift();
    events.message(message, Array.isArray(message) && Array.isArray(waiting[0]));
  };
  const deliverAll = (): void => {
    while (waiting.length > 0) deliver();
  };
  return {
    message(message) {
      const waits = waiting.length > 0 || Array.isArray(message) || ++count % MESSAGES_PER_TURN === 0;
      if (!waits) return events.message(message);
      if (!signals) {
        signals = new MessageChannel();
        signals.port1.on('message', deliver).unref();
      }
      waiting.push(message);
      signals.port2.postMessage(0);
    },
    unreadable(error) {
      deliverAll();
      events.unreadable(error);
    },
    error(error) {
      deliverAll();
      events.error(error);
    },
    exit(...end) {
      signals?.port1.close();
      deliverAll();
      events.exit(...end);
    },
  };
}

/** Smaller buffers are cloned as fast as they are transferred. */
const LARGE_BYTES = 4 * 2 ** 20;

const isLarge = (native: unknown): native is ArrayBuffer =>
  types.isArrayBuffer(native) && native.byteLength >= LARGE_BYTES && !(native as { resizable?: boolean }).resizable;

/**
 * Replaces the large buffers of a packed frame with copies, and returns these as its transfer list. Cloning would copy
 * each buffer twice: into the message and out of it.
 *
 * Workers must not use this: once a thread has transferred a buffer, V8 runs its loops over typed arrays more slowly.
 */
export function copyLargeBuffers(frame: unknown): TransferList | undefined {
  if (!Array.isArray(frame) || !frame.some(isLarge)) return undefined;
  for (const [index, native] of frame.entries()) {
    if (isLarge(native)) frame[index] = copyOfBytes(new Uint8Array(native));
  }
  return frame.filter(isLarge);
}
