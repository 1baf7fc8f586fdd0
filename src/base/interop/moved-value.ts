import type { TransferList } from '../contract/transfer-list.js';

// These pools register their symbols, so neither has to be installed.
const PISCINA = Symbol.for('Piscina.transferable');
const TINYPOOL = Symbol.for('Tinypool.transferable');

/** Unwraps what `Piscina.move` or `Tinypool.move` has returned. Undefined for any other value. */
export function unwrapMove(given: unknown): { readonly value: unknown; readonly list: TransferList } | undefined {
  if (typeof given !== 'object' || given === null) return undefined;
  try {
    // Each task comes here. V8 answers at once if a line always asks for the same symbol.
    const pool = PISCINA in given ? 'Piscina' : TINYPOOL in given && 'Tinypool';
    if (!pool) return undefined;
    const read = (name: string) => Reflect.get(given, Symbol.for(`${pool}.${name}`));
    return { value: read('valueOf'), list: [read('transferable')].flat() };
  } catch {
    // It is a proxy that throws. Cloning it will report that.
    return undefined;
  }
}
