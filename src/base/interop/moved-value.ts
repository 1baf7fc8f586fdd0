import type { TransferList } from '../contract/transfer-list.js';

// These pools register their symbols, so neither has to be installed.
const PISCINA = Symbol.for('Piscina.transferable');
const TINYPOOL = Symbol.for('Tinypool.transferable');

/** Marks what `transfer` returns. It is the same symbol in each copy of this library, because a worker file may load another one than the pool. */
export const TRANSFER: unique symbol = Symbol.for('rearguard.transfer');

/** The wrapper that `transfer` returns. */
export const withTransfer = (value: unknown, list: TransferList): object => ({ value, list, [TRANSFER]: true });

/** Unwraps what `Piscina.move`, `Tinypool.move` or `Transfer` of threads.js has returned. Undefined for any other value. */
export function unwrapMove(given: unknown): { readonly value: unknown; readonly list: TransferList } | undefined {
  if (typeof given !== 'object' || given === null) return undefined;
  try {
    // Each task comes here. V8 answers at once if a line always asks for the same symbol.
    const pool = PISCINA in given ? 'Piscina' : TINYPOOL in given && 'Tinypool';
    if (!pool) return 'transferables' in given ? unwrapThreadsJs(given) : undefined;
    const read = (name: string) => Reflect.get(given, Symbol.for(`${pool}.${name}`));
    return { value: read('valueOf'), list: [read('transferable')].flat() };
  } catch {
    // It is a proxy that throws. Cloning it will report that.
    return undefined;
  }
}

/** Its symbol is private, so it is known by its description. */
function unwrapThreadsJs(given: object): ReturnType<typeof unwrapMove> {
  const { send, transferables } = given as { send: unknown; transferables: TransferList };
  const isMarked = Object.getOwnPropertySymbols(given).some(({ description }) => description === 'thread.transferable');
  return isMarked ? { value: send, list: transferables } : undefined;
}

/** A longer array is data, not a list of arguments. */
export const MAX_ARGUMENTS = 32;

/** Returns what the arguments in a task ask to move, each with a `Transfer` of its own. Undefined if there is none. */
export function movedArguments(task: unknown): TransferList | undefined {
  try {
    if (!Array.isArray(task) || task.length > MAX_ARGUMENTS || !task.some(unwrapMove)) return undefined;
    return task.flatMap((argument) => unwrapThreadsJs(Object(argument))?.list ?? []);
  } catch {
    // A proxy or a getter throws. Cloning it will report that.
    return undefined;
  }
}
