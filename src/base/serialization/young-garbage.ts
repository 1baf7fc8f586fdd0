// Frees arriving buffers sooner, by allocating garbage on purpose.
//
// A buffer is tiny on the heap, so a stream of them hardly fills V8's young generation. Their memory outside the heap
// then starts a full collection every 20 to 40 MB. Garbage beside them brings on the cheap young collections, which free
// the buffers first. This rests on V8's heuristics: delete it once `npm run bench -- jobs --loads buffers` does not gain.

import { MIB } from '../../utils/arithmetic.js';

/** Bytes of garbage for each byte of a buffer. */
const RATIO = 1 / 4;
/** No gain was measured below this size. */
const MIN_BYTES = 4096;
/** A larger buffer needs no more garbage than one of this size. */
const MAX_BYTES = MIB;
const ARRAY_LENGTH = 1024;
const ELEMENT_BYTES = 8;

/** Keeps the compiler from leaving out the allocations. */
const latest: unknown[] = [];

/** Call it with each buffer that has arrived. */
export function addGarbageFor({ byteLength }: ArrayBuffer): void {
  // Bun has another collector.
  if (byteLength < MIN_BYTES || 'Bun' in globalThis) return;
  for (let left = RATIO * Math.min(byteLength, MAX_BYTES); left > 0; left -= ELEMENT_BYTES * ARRAY_LENGTH) {
    latest[0] = new Array(ARRAY_LENGTH);
  }
}
