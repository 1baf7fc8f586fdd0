import type { TransferList } from '../types/transfer-list.js';

// piscina and tinypool use global symbols, so their markers can be recognized without importing them.
const PISCINA = /* @__PURE__ */ Symbol.for('Piscina.transferable');
const TINYPOOL = /* @__PURE__ */ Symbol.for('Tinypool.transferable');

/** Marks what `transfer` returns. It is the same symbol in each copy of this library, because a worker file may load another one than the pool. */
const TRANSFER = Symbol.for('rearguard.transfer');

/** The wrapper that `transfer` returns. */
export const withTransfer = (value: unknown, list: TransferList): object => ({ value, list, [TRANSFER]: true });

/** What `transfer` returns. */
export interface Wrapped {
  readonly value: unknown;
  readonly list: TransferList;
  /** The value has been through the serializer, if there is one. */
  readonly isEncoded?: true;
}

/** The wrapper made by `transfer`, or by its equivalent in threads.js, piscina or tinypool. Undefined for any other value. */
export function unwrapTransfer(result: unknown): Wrapped | undefined {
  return (result as { [TRANSFER]?: true } | null | undefined)?.[TRANSFER]
    ? (result as Wrapped)
    : unwrapForeignTransfer(result);
}

/** Transferring needs a separate message, which costs more than copying a buffer below this size. */
const MIN_TRANSFER_BYTES = 128 * 1024;

/**
 * Returns the objects of a transfer list that are worth transferring, or that cannot be copied. Undefined if there are
 * none.
 */
export function toTransfer(list: TransferList | undefined): TransferList | undefined {
  const transferred = list?.filter((item) => {
    const tag = (item as ArrayBufferLike | undefined)?.[Symbol.toStringTag];
    if (tag === 'ArrayBuffer') return (item as ArrayBuffer).byteLength >= MIN_TRANSFER_BYTES;
    return tag !== 'SharedArrayBuffer';
  });
  return transferred?.length ? [...new Set(transferred)] : undefined;
}

/** Unwraps what `Piscina.move`, `Tinypool.move` or `Transfer` of threads.js has returned. Undefined for any other value. */
export function unwrapForeignTransfer(
  value: unknown,
): { readonly value: unknown; readonly list: TransferList } | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  try {
    // This runs for every task. Checking one fixed symbol per expression keeps V8's inline caches effective.
    const pool = PISCINA in value ? 'Piscina' : TINYPOOL in value && 'Tinypool';
    if (!pool) return 'transferables' in value ? unwrapThreadsJs(value) : undefined;
    const read = (name: string) => Reflect.get(value, Symbol.for(`${pool}.${name}`));
    return { value: read('valueOf'), list: [read('transferable')].flat() };
  } catch {
    // It is a proxy that throws. Cloning it will report that.
    return undefined;
  }
}

/** The marker symbol of threads.js is private, so it is recognized by its description. */
function unwrapThreadsJs(value: object): ReturnType<typeof unwrapForeignTransfer> {
  const { send, transferables } = value as { send: unknown; transferables: TransferList };
  const isMarked = Object.getOwnPropertySymbols(value).some(({ description }) => description === 'thread.transferable');
  return isMarked ? { value: send, list: transferables } : undefined;
}

/** A longer array is data, not a list of arguments. */
export const MAX_ARGUMENTS = 32;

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
