import cliTruncate from 'cli-truncate';

/** A piece of a line. */
export interface Segment {
  readonly text: string;
  readonly paint?: ((text: string) => string) | undefined;
  /** Pieces with the highest rank are dropped first if the line is too long. Rank 0, the default, is never dropped. */
  readonly rank?: number;
}

const GAP = '  ';

/** Joins the pieces that fit into one line. If the line is still too long, it is truncated. */
export function fitLine(segments: readonly (Segment | undefined)[], columns: number): string {
  const kept = segments.filter((segment) => segment !== undefined && segment.text !== '') as Segment[];
  const width = (): number => kept.reduce((sum, { text }) => sum + text.length, GAP.length * (kept.length - 1));
  while (width() > columns) {
    const rank = Math.max(...kept.map((segment) => segment.rank ?? 0));
    if (rank === 0) break;
    kept.splice(
      kept.findLastIndex((segment) => (segment.rank ?? 0) === rank),
      1,
    );
  }
  const line = kept.map(({ text, paint }) => (paint ? paint(text) : text)).join(GAP);
  return Number.isFinite(columns) ? cliTruncate(line, columns) : line;
}
