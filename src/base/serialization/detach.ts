import type { TransferList } from '../types/transfer-list.js';

/** Clones a message and detaches its transferred objects, as posting it through a port would. */
export function detach<M>(message: M, transferred: TransferList = []): M {
  if ((typeof message === 'string' || ArrayBuffer.isView(message)) && transferred.length === 0) return message;
  return structuredClone(message, { transfer: [...transferred] as never });
}

/** An empty buffer has the same length, so the test is to create a view, which throws only if it is detached. */
export function isDetached(buffer: ArrayBuffer): boolean {
  try {
    return buffer.byteLength === 0 && !new Uint8Array(buffer);
  } catch {
    return true;
  }
}
