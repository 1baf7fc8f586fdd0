// Turns the lines of a CSV or TSV file into rows, with one streaming call of Papa Parse.

import { PassThrough } from 'node:stream';
import Papa from 'papaparse';
import { type CsvOptions, DECLARATION, delimiterOf, readStart } from './csv-delimiter.js';
import { Header, isEmpty } from './csv-header.js';
import { encodingError, FormatError, type InputLine, type InputRecord, type LineBlocks } from './lines.js';

/** A row with a quote that never closes is refused once it has this many characters. */
const MAX_OPEN_LENGTH = 16_000_000;
const QUOTE_HINT = 'Put that field in quotes, and double each quote inside it';
const TAB_HINT = 'If quotes are part of the text, pass --no-quotes. If they enclose fields, pass --format csv';

/** Yields the rows in blocks, each row as an object of strings. @throws FormatError */
export async function* readCsv(
  blocks: LineBlocks,
  options: CsvOptions,
): AsyncGenerator<readonly InputRecord[], void, void> {
  const start = await readStart(blocks, options.firstLine);
  const delimiter = options.delimiter ?? delimiterOf(start, options);
  const parse = streamingParser(delimiter, options.quotes !== 'none');
  const isDoubted = delimiter === '\t' && options.quotes === 'doubted';
  let header: Header | undefined;
  /** The lines that no row has taken yet, their length with line breaks, and the number of the first. */
  const openLines: string[] = [];
  let openLength = 0;
  let line = options.firstLine;
  const quoteError = (problem: string): FormatError =>
    new FormatError(`a quote in this row ${problem}. ${isDoubted ? TAB_HINT : QUOTE_HINT}`, line);

  async function read(block: readonly InputLine[]): Promise<InputRecord[]> {
    const bad = block.find((each) => typeof each !== 'string');
    if (bad) throw encodingError(bad.text, line + openLines.length + block.indexOf(bad));
    const { data, errors } = await parse(block as string[], openLines.length > 0);
    for (const each of block as string[]) {
      openLines.push(each);
      openLength += each.length + 1;
    }
    const malformed = new Set(errors.map(({ row }) => row));
    const records: InputRecord[] = [];
    let used = 0;
    for (const [at, cells] of data.entries()) {
      const count = data.length === openLines.length ? 1 : cells.join('').split('\n').length;
      const own = openLines.slice(used, used + count);
      if (count > 1 && (malformed.has(at) || (isDoubted && header?.fitsFirstAndLast(own)))) {
        throw quoteError(`swallows the rows up to line ${line + count - 1}`);
      }
      const text = own.join('\n');
      const record = malformed.has(at) ? malformedRecordOf(text) : recordOf(cells, text);
      if (record) records.push(record);
      used += count;
      openLength -= text.length + 1;
      line += count;
    }
    openLines.splice(0, used);
    if (openLength <= MAX_OPEN_LENGTH) return records;
    throw quoteError(`does not close within ${MAX_OPEN_LENGTH / 1e6} million characters`);
  }

  /** Returns nothing for an empty row, and for those up to the header. */
  function recordOf(cells: string[], text: string): InputRecord | undefined {
    if (cells.every(isEmpty)) return undefined;
    if (header) return header.recordOf(cells, line, text);
    if (!DECLARATION.test(text)) header = new Header(cells, text, delimiter, options.allowsUnnamed);
    return undefined;
  }

  /** Between tabs, a quote that is not doubled shows that the line has no quoting. */
  function malformedRecordOf(text: string): InputRecord | undefined {
    if (delimiter === '\t') return recordOf(text.split(delimiter), text);
    if (!header) throw quoteError('is not doubled');
    return { line, text, error: new RangeError(`a field in quotes has a quote that is not doubled. ${QUOTE_HINT}`) };
  }

  if (start.length > 0) yield await read(start.splice(0));
  for await (const block of blocks) yield await read(block);
  if (openLines.length > 0) throw quoteError('never closes, so the file may be cut short');
}

type Rows = Pick<Papa.ParseResult<string[]>, 'data' | 'errors'>;

/**
 * Returns a function that gives Papa Parse the next lines, and resolves with the rows that end in them.
 *
 * With each chunk, Papa Parse reads an unfinished row again from its start. So while a quote is open, the lines are
 * held back until one of them could close it.
 */
function streamingParser(delimiter: string, hasQuotes: boolean) {
  const input = new PassThrough({ objectMode: true });
  const mend = quoteMender(delimiter);
  const closingQuote = new RegExp(`"${fieldEndOf(delimiter)}`);
  let held = '';
  let parsed: PromiseWithResolvers<Rows>;
  Papa.parse<string[]>(input, {
    delimiter,
    newline: '\n',
    // The fast mode knows no quotes.
    ...(!hasQuotes && { fastMode: true }),
    chunk: (result) => parsed.resolve(result),
    error: (error) => parsed.reject(error),
    complete() {},
  });
  return async (lines: readonly string[], isQuoteOpen: boolean): Promise<Rows> => {
    const text = `${lines.join('\n')}\n`;
    const mended = hasQuotes && text.includes('"') ? mend(text) : text;
    held += mended;
    if (isQuoteOpen && !closingQuote.test(mended.replaceAll('""', ''))) return { data: [], errors: [] };
    parsed = Promise.withResolvers();
    input.write(held);
    held = '';
    return parsed.promise;
  };
}

/** The pattern of what follows the quote that closes a field. */
const fieldEndOf = (delimiter: string): string => `[^\\S\\n]*(?:${RegExp.escape(delimiter)}|\\n)`;

/**
 * Returns a function that adapts two kinds of field to Papa Parse, and keeps the number of lines:
 * - It drops the spaces before an opening quote, which would make that quote a part of the text.
 * - After `"North" Ltd`, the parser would seek a closing quote in the following rows. So the rest of that line becomes
 *   a field that is malformed too, but closed.
 */
function quoteMender(delimiter: string): (text: string) => string {
  const separator = RegExp.escape(delimiter);
  // Inside a quoted field, each quote is doubled or ends the field. So one that does neither can only open a field.
  const beforeText = `(?!"|${fieldEndOf(delimiter)})`;
  const spaced = new RegExp(`(${separator}) +(?="(?:"")*${beforeText})`, 'g');
  const opening = `"(?<=(?:^|\\n|${separator})")(?:"")*${beforeText}`;
  // Without a limit, millions of doubled quotes would overflow the stack of the regular expression.
  const stray = new RegExp(`${opening}[^"\\n]*(?:""[^"\\n]*){0,100000}"${beforeText}[^\\n]*`, 'g');
  return (text) => (isEmpty(delimiter) ? text : text.replace(spaced, '$1')).replace(stray, '"\0"\0"');
}
