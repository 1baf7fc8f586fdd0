// Transfer lists: the wrappers that attach one to a value, and posting a message with one.

import { SERVER } from '#server';
import type { TransferList } from '../../task.js';
import { isObject } from '../../utils/is-object.js';
import { tryOr } from '../../utils/try-or.js';

// piscina and tinypool use global symbols, so their markers can be recognized without importing them.
const PISCINA = /* @__PURE__ */ Symbol.for('Piscina.transferable');
const TINYPOOL = /* @__PURE__ */ Symbol.for('Tinypool.transferable');

/**
 * Marks what `transfer` returns. It is the same symbol in each copy of this library, because a worker file may load
 * another one than the pool.
 */
const TRANSFER = Symbol.for('rearguard.transfer');

/** Transferring needs a separate message, which costs more than copying a buffer below this size. */
const MIN_TRANSFER_BYTES = 128 * 1024;

/** A longer array is data, not a list of arguments. */
export const MAX_ARGUMENTS = 32;

/** What `transfer` returns. */
export interface Wrapped {
  readonly value: unknown;
  readonly list: TransferList;
  /** The value has been through the serializer, if there is one. */
  readonly isEncoded?: true;
}

/** The wrapper that `transfer` returns. */
export const withTransfer = (value: unknown, list: TransferList): object => ({ value, list, [TRANSFER]: true });

/**
 * The wrapper made by `transfer`, or by its equivalent in threads.js, piscina or tinypool. Undefined for any other
 * value.
 */
export function unwrapTransfer(result: unknown): Wrapped | undefined {
  return (result as { [TRANSFER]?: true } | null | undefined)?.[TRANSFER]
    ? (result as Wrapped)
    : unwrapForeignTransfer(result);
}

/**
 * Unwraps what `Piscina.move`, `Tinypool.move` or `Transfer` of threads.js has returned. Undefined for any other value.
 */
export function unwrapForeignTransfer(value: unknown): Wrapped | undefined {
  if (!isObject(value)) return undefined;
  try {
    // This runs for every task. Checking one fixed symbol per expression keeps V8's inline caches effective.
    if (SERVER && PISCINA in value) return unwrapMoved(value, 'Piscina');
    if (SERVER && TINYPOOL in value) return unwrapMoved(value, 'Tinypool');
    return 'transferables' in value ? unwrapThreadsJs(value) : undefined;
  } catch {
    // It is a proxy that throws. Cloning it will report that.
    return undefined;
  }
}

/** Collects the transfer lists of the arguments that are wrapped in `Transfer`. Returns undefined if there are none. */
export function transferredArguments(task: unknown): TransferList | undefined {
  try {
    if (!Array.isArray(task) || task.length > MAX_ARGUMENTS || !task.some(unwrapForeignTransfer)) return undefined;
    return task.flatMap((argument) => unwrapThreadsJs(Object(argument))?.list ?? []);
  } catch {
    // A proxy or a getter throws. Cloning it will report that.
    return undefined;
  }
}

/**
 * Returns the objects of a transfer list that are worth transferring, or that cannot be copied. Undefined if there are
 * none.
 */
export function toTransfer(list: TransferList | undefined): TransferList | undefined {
  const transferred = list?.filter((item) => {
    const tag = (item as ArrayBufferLike | undefined)?.[Symbol.toStringTag];
    // A small buffer is cheaper to copy, and shared memory cannot be transferred. Anything else, such as a port, stays.
    if (tag === 'ArrayBuffer') return (item as ArrayBuffer).byteLength >= MIN_TRANSFER_BYTES;
    return tag !== 'SharedArrayBuffer';
  });
  return transferred?.length ? [...new Set(transferred)] : undefined;
}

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
  if (!transfer?.length) {
    port.postMessage(frame);
    return;
  }
  assertTransferable(transfer);
  try {
    port.postMessage(frame, transfer);
  } catch (error) {
    // Try again without the buffers that cannot be transferred. That is futile if there are none, because the error
    // then has another cause, or if the failed call has detached one of the others.
    const transferables = transfer.filter(canTransfer);
    if (transferables.length === transfer.length || transferables.some(isDetachedBuffer)) throw error;
    port.postMessage(frame, transferables);
  }
  // A transferred buffer is empty now. Any other was copied: by the second call, or by Node 20, which does not throw.
  const copied = transfer.find((item) => item instanceof ArrayBuffer && item.byteLength > 0) as ArrayBuffer | undefined;
  if (copied) {
    warnOnce(
      'REARGUARD_BUFFER_NOT_TRANSFERRED',
      () =>
        `A buffer of ${copied.byteLength} bytes cannot be transferred, because something else owns its memory, ` +
        'such as WebAssembly. Its data is copied instead, which is slower. Take it off the transfer list to ' +
        'accept the copy.',
    );
  }
}

/** Clones a message and detaches its transferred objects, as posting it through a port would. */
export function detach<M>(message: M, transferred: TransferList = []): M {
  if ((typeof message === 'string' || ArrayBuffer.isView(message)) && transferred.length === 0) return message;
  return structuredClone(message, { transfer: [...transferred] as never });
}

/** An empty buffer has the same length, so the test is to create a view, which throws only if it is detached. */
export function isDetached(buffer: ArrayBuffer): boolean {
  if (buffer.byteLength !== 0) return false;
  const view = tryOr(() => new Uint8Array(buffer));
  return view === undefined;
}

/** `move` of these libraries keeps the value, and one or several objects to transfer, under two global symbols. */
function unwrapMoved(moved: object, library: 'Piscina' | 'Tinypool'): Wrapped {
  const read = (name: string) => Reflect.get(moved, Symbol.for(`${library}.${name}`));
  return { value: read('valueOf'), list: [read('transferable')].flat() };
}

/** The marker symbol of threads.js is private, so it is recognized by its description. */
function unwrapThreadsJs(value: object): Wrapped | undefined {
  const { send, transferables } = value as { send: unknown; transferables: TransferList };
  const isMarked = Object.getOwnPropertySymbols(value).some(({ description }) => description === 'thread.transferable');
  return isMarked ? { value: send, list: transferables } : undefined;
}

/**
 * Throws if a transfer list contains a detached buffer, as browsers do: Node would send a view of such a buffer, which
 * the receiver cannot read. Also names a view that was given instead of its buffer.
 *
 * @throws DOMException: `DataCloneError`.
 */
function assertTransferable(transfer: TransferList): void {
  const at = transfer.findIndex((item) => isDetachedBuffer(item) || ArrayBuffer.isView(item));
  if (at < 0) return;
  const what = ArrayBuffer.isView(transfer[at])
    ? 'is a view: pass its .buffer'
    : 'was already transferred and is detached';
  throw new DOMException(`item ${at} of the transfer list ${what}`, 'DataCloneError');
}

const isDetachedBuffer = (item: object): boolean => item instanceof ArrayBuffer && isDetached(item);

const WAS_READ = new Error('the value was read');
/** A value that cannot be cloned, and that tells whether cloning got that far. */
const UNREADABLE = {
  get value(): never {
    throw WAS_READ;
  },
};

/**
 * Tests whether a buffer is transferable without detaching it. This relies on the transfer list being validated before
 * the value is read.
 */
function canTransfer(item: object): boolean {
  if (!(item instanceof ArrayBuffer)) return true;
  // Where a failed clone detaches its buffers, the test itself would destroy this one.
  if (!keepsBuffers()) return false;
  try {
    structuredClone(UNREADABLE, { transfer: [item] });
    return true;
  } catch (error) {
    return error === WAS_READ;
  }
}

let areBuffersKept: boolean | undefined;

/**
 * Whether buffers survive a message that cannot be sent. In Deno 2.9.6 they are lost. See
 * test/upstream/deno-failed-clone-empties-buffers.sh.
 */
function keepsBuffers(): boolean {
  if (areBuffersKept !== undefined) return areBuffersKept;
  const buffer = new ArrayBuffer(1);
  // Make a clone fail, and see whether the buffer still has its byte.
  tryOr(() => structuredClone(UNREADABLE, { transfer: [buffer] }));
  areBuffersKept = buffer.byteLength === 1;
  return areBuffersKept;
}
