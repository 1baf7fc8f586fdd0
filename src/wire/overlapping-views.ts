/** A part of a buffer, in bytes. */
export interface Span {
  readonly buffer: ArrayBuffer;
  readonly from: number;
  readonly to: number;
}

/** The largest element of a typed array, in bytes. */
const ALIGNMENT = 8;

/** Returns, for each buffer in which spans overlap, one span that covers those. Undefined if none overlap. */
export function coverOverlaps(spans: readonly Span[]): Map<ArrayBuffer, Span> | undefined {
  let covers: Map<ArrayBuffer, Span> | undefined;
  /** The span that reaches furthest so far. */
  const furthest = new Map<ArrayBuffer, Span>();
  for (const span of [...spans].sort((a, b) => a.from - b.from)) {
    const { buffer } = span;
    const before = furthest.get(buffer);
    if (!before || span.to > before.to) furthest.set(buffer, span);
    if (!before || before.to <= span.from || span.from === span.to) continue;
    covers ??= new Map();
    const from = covers.get(buffer)?.from ?? before.from - (before.from % ALIGNMENT);
    covers.set(buffer, { buffer, from, to: Math.max(before.to, span.to) });
  }
  return covers;
}
