import { markdownTable, replaceBlock } from '../../bench/support/markdown.mjs';

/**
 * Writes a table into the place that a page has for it: between `<!-- NAME: begin … -->` and `<!-- NAME: end -->`.
 * Throws if the page has no such place.
 *
 * @param rows - returns the cells of each row, the titles first.
 */
export function withTable(page: string, name: string, rows: () => readonly (readonly string[])[]): string {
  const [titles = [], ...rest] = rows();
  return replaceBlock(page, name, markdownTable(titles, rest));
}
