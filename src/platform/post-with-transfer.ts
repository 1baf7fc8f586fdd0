import { isDetached } from '../base/serialization/detach.js';
import type { TransferList } from '../base/types/transfer-list.js';

/** A `MessagePort` of Node or of a browser. */
export interface TransferPort {
  postMessage(frame: unknown, transfer?: TransferList): void;
}

type WarnOnce = (code: string, message: () => string) => void;

/**
 * Posts a frame and transfers the objects of its transfer list. A buffer that cannot be transferred is copied instead,
 * with a warning. Which buffers these are differs between runtimes and versions: examples are `zlib` results and
 * WebAssembly memory.
 *
 * @throws DOMException: `DataCloneError`, if the frame cannot be cloned, or if a buffer was already transferred.
 */
export function postWithTransfer(
  port: TransferPort,
  frame: unknown,
  transfer: TransferList | undefined,
  warnOnce: WarnOnce,
): void {
  if (!transfer?.length) return port.postMessage(frame);
  assertTransferable(transfer);
  try {
    port.postMessage(frame, transfer);
  } catch (error) {
    const transferables = transfer.filter(canTransfer);
    if (transferables.length === transfer.length || transferables.some(isGone)) throw error;
    port.postMessage(frame, transferables);
  }
  // Node 20 copies such buffers by itself.
  const copied = transfer.find((item) => item instanceof ArrayBuffer && item.byteLength > 0) as ArrayBuffer | undefined;
  if (copied) {
    warnOnce(
      'REARGUARD_COPIED',
      () =>
        `A buffer of ${copied.byteLength} bytes (or the part that its views cover) is copied, because it cannot ` +
        'be transferred: its memory is owned elsewhere, for example by WebAssembly. Take it off the transfer ' +
        'list.',
    );
  }
}

/**
 * Throws if a transfer list contains a detached buffer, as browsers do: Node would send a view of such a buffer, which the receiver cannot read. Also names a view that
 * was given instead of its buffer.
 *
 * @throws DOMException: `DataCloneError`.
 */
function assertTransferable(transfer: TransferList): void {
  const at = transfer.findIndex((item) => isGone(item) || ArrayBuffer.isView(item));
  if (at < 0) return;
  const what = ArrayBuffer.isView(transfer[at])
    ? 'is a view: pass its .buffer'
    : 'was already transferred and is detached';
  throw new DOMException(`item ${at} of the transfer list ${what}`, 'DataCloneError');
}

const isGone = (item: object): boolean => item instanceof ArrayBuffer && isDetached(item);

const READ = new Error('the value was read');
/** A value that cannot be cloned, and that tells whether cloning got that far. */
const UNREADABLE = {
  get value(): never {
    throw READ;
  },
};

/**
 * Tests whether a buffer is transferable without detaching it. This relies on the transfer list being validated before
 * the value is read.
 */
function canTransfer(item: object): boolean {
  if (!(item instanceof ArrayBuffer)) return true;
  if (!keepsBuffers()) return false;
  try {
    structuredClone(UNREADABLE, { transfer: [item] });
    return true;
  } catch (error) {
    return error === READ;
  }
}

let keeps: boolean | undefined;

/** Whether buffers survive a message that cannot be sent. In Deno they are lost. */
function keepsBuffers(): boolean {
  if (keeps !== undefined) return keeps;
  const buffer = new ArrayBuffer(1);
  try {
    structuredClone(UNREADABLE, { transfer: [buffer] });
  } catch {
    // It always throws.
  }
  keeps = buffer.byteLength === 1;
  return keeps;
}
