/** Writes text into the place that a page has for it: between `<!-- NAME: begin … -->` and `<!-- NAME: end -->`. */
export function withBlock(page: string, name: string, text: string): string {
  const place = new RegExp(`(<!-- ${name}: begin[^\\n]*-->\\n)[\\s\\S]*?(<!-- ${name}: end -->)`);
  if (!place.test(page)) throw new Error(`the page has no marker <!-- ${name}: begin -->`);
  return page.replace(place, (_, begin, end) => `${begin}\n${text}\n${end}`);
}

/**
 * Writes a table into the place that a page has for it.
 *
 * @param rows - returns the cells of each row, the titles first.
 */
export function withTable(page: string, name: string, rows: () => readonly (readonly string[])[]): string {
  const [titles = [], ...rest] = rows();
  const lines = [titles, titles.map(() => '---'), ...rest].map((cells) => `| ${cells.join(' | ')} |\n`);
  return withBlock(page, name, lines.join(''));
}
