import { types } from 'node:util';
import type { MessagePort } from 'node:worker_threads';
import type { TransferList } from '../../base/contract/transfer-list.js';
import { copyOfBytes } from '../../base/serialization/value-writer.js';
import { postWithTransfer, type TransferPort } from '../post-with-transfer.js';
import { warnOnce } from './process-warnings.js';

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
export function postToWorker(port: MessagePort, message: unknown, transfer: TransferList | undefined): void {
  if (transfer?.length) return postWithTransfer(port as TransferPort, message, transfer, warnOnce);
  if (!Array.isArray(message) || !message.some(isLarge)) return port.postMessage(message);
  const copied = message.map((native) => (isLarge(native) ? copyOfBytes(new Uint8Array(native)) : native));
  port.postMessage(copied, copied.filter(isLarge));
}
