import { createReadStream } from 'node:fs';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import Papa from 'papaparse';

const COLUMNS = ['id', 'customer', 'date', 'amount'] as const;
export type Row = Record<(typeof COLUMNS)[number], string> & { line: number; problem?: string };

export async function* readCsv(path: string): AsyncGenerator<Row> {
  let names: string[] = [];
  let width = 0;
  for await (const { cells, line, isAmbiguous } of readRows(path)) {
    if (names.length === 0) width = cells.length;
    // Empty columns at the end do not count. But more cells than the header has may be shifted.
    while (cells.length > names.length && cells.length <= width && cells.at(-1) === '') cells.pop();
    if (cells.every((cell) => cell === '')) continue;
    if (names.length > 0) {
      const row = Object.fromEntries(COLUMNS.map((name) => [name, cells[names.indexOf(name)]]));
      if (isAmbiguous) row.problem = 'a quote inside a quoted field must be doubled';
      else if (cells.length !== names.length) {
        row.problem = `the header has ${names.length} fields, but the row has ${cells.length}`;
      }
      yield { ...row, line } as Row;
    } else if (!/^sep=/i.test(`${cells}`)) names = checkHeader(cells);
  }
  if (names.length === 0) throw new Error('the file is empty');
}

function checkHeader(header: string[]) {
  if (`${header}`.includes('\0')) throw new Error('the file is not UTF-8: save it as "CSV UTF-8"');
  const names = header.map((name) => name.toLowerCase());
  const wrong = COLUMNS.find((column) => names.filter((name) => name === column).length !== 1);
  if (wrong) throw new Error(`the first line needs one column "${wrong}", but has: ${header}`);
  return names;
}

async function* readRows(path: string) {
  let [delimiter, row, line, lastLine] = ['', '', 1, 0];
  for await (const text of readLines(path)) {
    const continuesRow = ++lastLine > line;
    row += continuesRow ? `\n${text}` : text;
    // To find the end of a quoted field, parse each later line as if it began that field.
    const latest = parse(continuesRow ? `"${text}` : text, delimiter);
    const isOpen = latest.errors.some(({ code }) => code === 'MissingQuotes');
    const isStray = latest.errors.some(({ code }) => code === 'InvalidQuotes');
    if (continuesRow && (isStray || row.length > 1_000_000)) break;
    if (isOpen && !isStray) continue;
    const { data, meta } = continuesRow ? parse(row, delimiter) : latest;
    const isUnquoted = isStray && delimiter === '\t';
    const cells = isUnquoted ? text.split('\t') : (data[0] ?? []);
    // The parser takes `"North" Ltd` and the rest of the line for one quoted field.
    const rest = isOpen && !isUnquoted ? `"${cells.pop()}`.trim().split(meta.delimiter) : [];
    cells.push(...rest);
    // Many TSV files have no quoting, so two quotes that are meant as text may enclose rows.
    if (delimiter === '\t' && cells.some((cell) => /\n.*\t/.test(cell))) break;
    if (cells.length > 1) delimiter ||= meta.delimiter;
    const isAmbiguous = isOpen ? rest.some((cell) => cell.endsWith('"')) : isStray && !isUnquoted;
    // `, "",` is an empty field, unless the row has two quotes as text.
    const isEmpty = (cell: string) => /^ +""$/.test(cell) && !row.includes('""""');
    yield { cells: cells.map((cell) => (isEmpty(cell) ? '' : cell.trim())), line, isAmbiguous };
    [row, line] = ['', lastLine + 1];
  }
  if (row) throw new Error(`line ${line}: a quote does not close where its field ends`);
}

function parse(text: string, delimiter: string) {
  // Spaces before an opening quote would make it a part of the text.
  const spaced = new RegExp(`([${delimiter || ',;|'}]) +"(?=("")*[^",;|\\n])`, 'g');
  const tight = delimiter === '\t' ? text : text.replace(spaced, '$1"');
  return Papa.parse<string[]>(`${tight}\n`, { delimiter, skipEmptyLines: true });
}

async function* readLines(path: string) {
  const file = createReadStream(path);
  // Errors reach the reader of the last stream, so the callback ignores them.
  const bytes: Readable = path.endsWith('.gz') ? pipeline(file, createGunzip(), () => {}) : file;
  let rest = '';
  for await (const text of bytes.setEncoding('utf8')) {
    // A CR at the very end may be the first half of a CRLF.
    const lines = (rest + text).split(/\r\n|\r(?!$)|\n/);
    rest = lines.pop() ?? '';
    yield* lines;
  }
  yield rest.replace('\r', '');
}
