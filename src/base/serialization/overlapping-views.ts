/** A part of a buffer, in bytes. */
export interface Span {
  readonly buffer: ArrayBuffer;
  readonly from: number;
  readonly to: number;
  /** Where the first view begins, if `from` was moved to align it. */
  readonly first?: number;
}

/** The largest element of a typed array, in bytes. */
const ALIGNMENT = 8;

/** By buffer and start of a span that overlaps others: the span that covers them all. */
export type Covers = Map<ArrayBuffer, Map<number, Span>>;

/** Joins the spans that overlap. Undefined if none do. */
export function coverOverlaps(spans: readonly Span[]): Covers | undefined {
  let covers: Covers | undefined;
  /** The last cover of each buffer, and where its first span starts. */
  const open = new Map<ArrayBuffer, { buffer: ArrayBuffer; from: number; to: number; first: number }>();
  for (const { buffer, from, to } of [...spans].sort((a, b) => a.from - b.from)) {
    if (from === to) continue;
    const cover = open.get(buffer);
    if (cover && from < cover.to) {
      cover.to = Math.max(cover.to, to);
      covers ??= new Map();
      covers.set(buffer, (covers.get(buffer) ?? new Map()).set(cover.first, cover).set(from, cover));
    } else open.set(buffer, { buffer, from: from - (from % ALIGNMENT), to, first: from });
  }
  return covers;
}
