import { countUp, openCells, read, waitWhile } from '../fixtures/shared-cells.mjs';
import { isolation } from './isolation.js';

/** Counters that workers can change: see `fixtures/shared-cells.mjs`. */
export type SharedCells = Int32Array<SharedArrayBuffer> | { readonly folder: string };

export const sharedCells = (count: number, kind = isolation()): SharedCells => openCells(kind, count);

/** The values of the first cells. */
export const valuesOf = (cells: SharedCells, count: number): number[] =>
  Array.from({ length: count }, (_, at) => read(cells, at));

/** Blocks workers until it is opened, and counts how many have arrived. */
export interface Gate {
  /** Give it to a task: `{ do: 'gate', gate: gate.cells }`. */
  readonly cells: SharedCells;
  /** Resolves once `count` workers have arrived. */
  arrived(count: number): Promise<void>;
  open(): void;
}

/** @param kind - `process` if the pool is in a process of its own */
export function gate(kind?: 'process'): Gate {
  const cells = sharedCells(2, kind);
  return {
    cells,
    async arrived(count) {
      for (let seen = read(cells, 1); seen < count; seen = read(cells, 1)) await waitWhile(cells, 1, seen);
    },
    open() {
      countUp(cells, 0);
    },
  };
}
