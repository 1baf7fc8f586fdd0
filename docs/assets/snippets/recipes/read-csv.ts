import { createReadStream } from 'node:fs';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import Papa from 'papaparse';

const COLUMNS = ['id', 'customer', 'date', 'amount'] as const;
export type Row = Record<(typeof COLUMNS)[number], string> & { line: number; problem?: string };

export async function* readCsv(path: string): AsyncGenerator<Row> {
  let names: string[] | undefined;
  for await (const { cells, line } of readRows(path)) {
    while (cells.length > (names?.length ?? 0) && cells.at(-1) === '') cells.pop();
    if (cells.every((cell) => cell === '') || /^sep=/i.test(cells[0])) continue;
    if (!names) names = checkHeader(cells);
    else if (cells.length !== names.length) {
      yield { line, problem: `the row has ${cells.length} fields, not ${names.length}` } as Row;
    } else yield { ...Object.fromEntries(names.map((name, at) => [name, cells[at]])), line } as Row;
  }
  if (!names) throw new Error('the file is empty');
}

function checkHeader(header: string[]) {
  if (header.join().includes('\0'))
    throw new Error('the file is not UTF-8: save it as "CSV UTF-8"');
  const names = header.map((name) => name.toLowerCase());
  const wrong = COLUMNS.find((column) => names.filter((name) => name === column).length !== 1);
  if (wrong) throw new Error(`the first line needs one column "${wrong}", but has: ${header}`);
  return names;
}

async function* readRows(path: string) {
  let [delimiter, row, line, lastLine] = ['', '', 1, 0];
  for await (const text of readLines(path)) {
    lastLine++;
    row += `${text}\n`;
    if (row.length > 1_000_000) break;
    if (lastLine > line && !text.includes('"')) continue;
    const { data, errors, meta } = Papa.parse<string[]>(row, { delimiter, skipEmptyLines: true });
    const isOpen = errors.some(({ code }) => code === 'MissingQuotes');
    const isStray = errors.some(({ code }) => code === 'InvalidQuotes');
    if (isOpen && !isStray) continue;
    // A field such as `"Nord" Ltd` is not a quoted field.
    const cells = isOpen ? text.split(meta.delimiter) : (data[0] ?? []);
    if (lastLine > line && (isStray || cells.some((cell) => /\n.*\t/.test(cell)))) break;
    if (cells.length > 1) delimiter = meta.delimiter;
    yield { cells: cells.map((cell) => cell.trim()), line };
    [row, line] = ['', lastLine + 1];
  }
  if (row) throw new Error(`line ${line}: a quote does not close where its field ends`);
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
