// Gives the cells of a CSV row the names of their columns.

import { FormatError, type InputRecord } from './lines.js';

export const TITLE_HINT = 'If a title stands above the header, pass --skip-lines N. Or else pass the --delimiter';
const UNNAMED_HINT =
  'If a title stands above the header, pass --skip-lines N. If a field holds the delimiter, put it in quotes. ' +
  'If the column needs no name, pass --unnamed-columns';

export const isEmpty = (cell: string): boolean => cell.trim() === '';
/** The number of cells up to the last that is not empty. */
export const filledWidthOf = (cells: readonly string[]): number => cells.findLastIndex((cell) => !isEmpty(cell)) + 1;

/**
 * The columns of a file. One without a name is left out of a row in which it is empty.
 *
 * Tables of pandas and R begin with such a column. A value in a later one may show that the header is really a title,
 * or that a delimiter has shifted the row, so the user has to allow it.
 */
export class Header {
  /** The names as they stand in the file. */
  private readonly names: readonly string[];
  /** The number of columns up to the last that has a name. */
  private readonly minWidth: number;
  private readonly keys: readonly string[];
  /** A row with each named column. In a copy of it, even `__proto__` is an ordinary field. */
  private readonly emptyRow: Record<string, string>;
  /** Whether a space follows each delimiter, as in a file that was typed. */
  private readonly isSpaced: boolean;
  /** The indexes of the columns that must have no value. */
  private readonly emptyColumns: readonly number[];
  private firstRow: { readonly line: number; readonly width: number } | undefined;

  constructor(cells: readonly string[], text: string, delimiter: string, allowsUnnamed: boolean) {
    this.names = cells.map((cell) => cell.trim());
    this.minWidth = filledWidthOf(cells);
    const pieces = text.replace(/"[^"]*"/g, '').split(delimiter);
    this.isSpaced = this.minWidth > 1 && pieces.slice(1, this.minWidth).every((piece) => piece.startsWith(' '));
    this.emptyColumns = allowsUnnamed ? [] : [...cells.keys()].filter((at) => at > 0 && !this.names[at]);
    this.keys = uniqueNames(this.names);
    this.emptyRow = Object.fromEntries(this.keys.filter((_, at) => this.names[at]).map((key) => [key, '']));
  }

  /** Whether the first and the last of these lines would be whole rows of a TSV file, if their quotes were text. */
  fitsFirstAndLast(lines: readonly string[]): boolean {
    const { length } = this.names;
    return length > 1 && [lines[0], lines.at(-1)].every((line) => line?.split('\t').length === length);
  }

  /** @throws FormatError: a value has no name, or the cells of the first row may be shifted. */
  recordOf(cells: readonly string[], line: number, text: string): InputRecord {
    const { names, keys, minWidth } = this;
    const filled = filledWidthOf(cells);
    const isFirst = !this.firstRow;
    this.firstRow ??= { line, width: cells.length };
    const { width } = this.firstRow;
    // Some programs end each row with a delimiter, but not the header. If only some rows end in one, an unquoted
    // delimiter may have shifted the cells of the first.
    if (width > names.length && cells.length === names.length) {
      const problem = `this row has more fields than the header and line ${line}`;
      throw new FormatError(`${problem}. Put a field that holds the delimiter in quotes`, this.firstRow.line);
    }
    // An unnamed column that the first row lacks comes from a stray delimiter in the header, so it allows no value.
    const columns = this.emptyColumns.length > 0 ? names.length : Math.max(minWidth, Math.min(names.length, width));
    const isTooLong = filled > columns || cells.length > Math.max(names.length, width);
    if (isFirst && isTooLong) {
      throw new FormatError(`the row has a field that the header does not name. ${TITLE_HINT}, or add the name`, line);
    }
    if (isTooLong || cells.length < minWidth) {
      const problem = `the header has ${minWidth} fields, but the row has ${cells.length}`;
      return { line, text, error: new RangeError(isFirst ? `${problem}. ${TITLE_HINT}` : problem) };
    }
    const unnamed = this.emptyColumns.find((at) => !isEmpty(cells[at] ?? ''));
    if (unnamed) throw new FormatError(`column ${unnamed + 1} has a value, but no name. ${UNNAMED_HINT}`, line);
    const value = { ...this.emptyRow };
    for (let at = 0; at < Math.max(minWidth, filled); at++) {
      const cell = this.isSpaced ? (cells[at] as string).replace(/^ +(""$)?/, '') : (cells[at] as string);
      if (names[at] || cell) value[keys[at] as string] = cell;
    }
    return { line, text, value };
  }
}

/** The second column with the name `a` becomes `a_2`. */
function uniqueNames(names: readonly string[]): string[] {
  const taken = new Set(names);
  const counts = new Map<string, number>();
  return names.map((name) => {
    let count = (counts.get(name) ?? 0) + 1;
    while (count > 1 && taken.has(`${name}_${count}`)) count++;
    counts.set(name, count);
    return count > 1 ? `${name}_${count}` : name;
  });
}
