import { types } from 'node:util';
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import type { TransferList } from '../../base/contract/transfer-list.js';
import { copyOfBytes } from '../../base/serialization/value-writer.js';
import type { LocalPort } from '../platform-types.js';
import { postWithTransfer, type TransferPort } from '../post-with-transfer.js';
import { warnOnce } from './process-warnings.js';

/** One of so many messages waits until its port has no more. */
const MESSAGES_PER_TURN = 4;
const NEVER_WAITS = Boolean(process.versions.bun || process.versions.deno);

/**
 * Opens the channel to a thread.
 *
 * Node delivers up to 1,000 messages of a port in one turn, including those that arrive meanwhile. A worker that is
 * faster than this thread would keep timers, sockets and other workers waiting that long. So now and then a message
 * waits, with those behind it. The worker then gets no new tasks, and the turn ends.
 *
 * A message with natives always waits. It was sent in the middle of a batch, so those behind it can be handled with it.
 */
export function openChannel(
  receive: (frame: unknown, hasMore?: boolean) => void,
  unreadable: (error: unknown) => void,
): { local: LocalPort; remote: object } {
  const { port1, port2 } = new MessageChannel();
  const waiting: unknown[] = [];
  /** Carries a signal for each message that waits. Fake timers would hold back `setImmediate`, even after their test. */
  let signals: MessageChannel | undefined;
  let count = 0;
  let isClosed = false;
  const deliver = (): void => {
    if (waiting.length === 0) return;
    const message = waiting.shift();
    receive(message, Array.isArray(message) && Array.isArray(waiting[0]));
  };
  const deliverAll = (): void => {
    while (waiting.length > 0) deliver();
  };
  port1.on('message', (message) => {
    const waits = waiting.length > 0 || Array.isArray(message) || ++count % MESSAGES_PER_TURN === 0;
    if (NEVER_WAITS || !waits) return receive(message);
    if (!signals) {
      signals = new MessageChannel();
      signals.port1.on('message', deliver).unref();
    }
    waiting.push(message);
    signals.port2.postMessage(0);
  });
  port1.on('messageerror', (error) => {
    deliverAll();
    unreadable(error);
  });
  port1.on('close', () => {
    signals?.port1.close();
    deliverAll();
    isClosed = true;
  });
  return {
    remote: port2,
    local: {
      post: (frame, transfer) => postToWorker(port1, frame, transfer),
      drain: () => {
        deliverAll();
        for (let next = receiveMessageOnPort(port1); next; next = receiveMessageOnPort(port1)) receive(next.message);
      },
      keepProcessAlive: (keeps) => (keeps ? port1.ref() : port1.unref()),
      close: () => port1.close(),
      get isClosed() {
        return isClosed;
      },
    },
  };
}

/** Smaller buffers are cloned as fast as they are moved. */
const LARGE_BYTES = 4 * 2 ** 20;

const isLarge = (native: unknown): native is ArrayBuffer =>
  types.isArrayBuffer(native) && native.byteLength >= LARGE_BYTES && !(native as { resizable?: boolean }).resizable;

/**
 * Posts a message to a worker. Large buffers are copied and then moved, because a clone copies each twice: into the
 * message and out of it.
 *
 * Workers must not use this: once a thread has moved a buffer, V8 runs its loops over typed arrays more slowly.
 */
function postToWorker(port: MessagePort, message: unknown, transfer: TransferList | undefined): void {
  if (transfer?.length) return postWithTransfer(port as TransferPort, message, transfer, warnOnce);
  if (!Array.isArray(message) || !message.some(isLarge)) return port.postMessage(message);
  const copied = message.map((native) => (isLarge(native) ? copyOfBytes(new Uint8Array(native)) : native));
  port.postMessage(copied, copied.filter(isLarge));
}
