// Finds the delimiter of a CSV or TSV file from its first lines.

import Papa from 'papaparse';
import { TITLE_HINT } from './csv-header.js';
import { FormatError, type InputLine, textOf } from './input-lines.js';

/** Of delimiters that fit equally well, the first is taken: a comma may also be a decimal mark. */
const DELIMITERS = [';', '|', ',', '\t'];
/** How many lines are examined to find the delimiter. */
const SAMPLE_LINES = 100;
/** The first line with which some programs tell Excel the delimiter, such as `sep=;`. */
export const DECLARATION: RegExp = /^"?sep=(.)/i;
/** A field in quotes, which the end of a sample may have cut short. */
const QUOTED_FIELD = /(?<=^|[,;|\t ])(?:"[^"]*"?)+/gm;

/** The first lines that have content. Spreadsheets save an empty row as `,,,`. */
export const sampleOf = (lines: readonly InputLine[]): string[] =>
  lines
    .map(textOf)
    .filter((line) => /[^\s,;|"]/.test(line))
    .slice(0, SAMPLE_LINES);

/**
 * Returns the delimiter of the sample, or the `usual` one of its format if it has only one column.
 * @throws FormatError: the header does not tell the delimiter.
 */
export function delimiterOf(sample: readonly string[], usual: string, firstLine: number): string {
  const declared = DECLARATION.exec(sample[0] ?? '')?.[1];
  if (declared) return declared;
  const text = sample.join('\n').replace(QUOTED_FIELD, '_');
  const [header = '', ...below] = text.split('\n');
  const delimitersToGuess = DELIMITERS.filter((each) => header.includes(each));
  // The names in a TSV file are not quoted, so they may hold more commas than the line has tabs.
  if (delimitersToGuess.includes('\t')) return '\t';
  const [first] = delimitersToGuess;
  if (first && usual === '\t') {
    // This may be a single column with commas in its text, or a CSV file with the wrong name.
    throw new FormatError(`the header has "${first}", but no tab. ${TITLE_HINT}, even if it is tab`, firstLine);
  }
  if (first) {
    // Papa Parse takes the one that gives the lines the most even number of fields.
    const { meta, errors } = Papa.parse(text, { newline: '\n', delimitersToGuess });
    return errors.some(({ type }) => type === 'Delimiter') ? first : meta.delimiter;
  }
  // A title may have many lines. Unlike the values of a single column, all of the later rows then have a delimiter.
  const later = below.slice(Math.max(below.length >> 1, below.length - 3));
  const isInAll = (each: string): boolean => later.length > 0 && later.every((line) => line.includes(each));
  if (!(usual === '\t' ? ['\t'] : DELIMITERS).some(isInAll)) return usual;
  throw new FormatError(`the header has one column, but the rows have more. ${TITLE_HINT}`, firstLine);
}
