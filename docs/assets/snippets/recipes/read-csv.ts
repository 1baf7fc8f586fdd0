import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream';
import { parse } from 'csv-parse';

const COLUMNS = ['id', 'customer', 'date', 'amount'] as const;
export type Row = Record<(typeof COLUMNS)[number], string> & { line: number };

export async function* readCsv(path: string): AsyncGenerator<Row> {
  const text = readText(path);
  const { value: start = '' } = await text.next();
  if (start.trim() === '') throw new Error('the file is empty');
  const parser = parse<Row>({
    delimiter: start.match(/[,;\t]/)?.[0] ?? ',',
    columns: checkHeader,
    trim: true,
    skip_empty_lines: true,
    skip_records_with_empty_values: true,
    max_record_size: 1_000_000,
    on_record: (row, { lines }) => ({ ...row, line: lines }),
  });
  parser.write(start);
  // Errors reach the reader of the parser, so the callback ignores them.
  yield* pipeline(text, parser, () => {});
}

function checkHeader(header: string[]) {
  const names = header.map((name) => name.toLowerCase());
  const wrong = COLUMNS.find((column) => names.filter((name) => name === column).length !== 1);
  if (wrong) throw new Error(`the first line needs one column "${wrong}", but has: ${header}`);
  return names;
}

async function* readText(path: string) {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let last = '';
  for await (const bytes of createReadStream(path)) {
    const text = decoder.decode(bytes, { stream: true });
    // The parser would count a quoted CRLF as two lines.
    yield (last + text).replace(/\r\n?/g, '\n').slice(last.length);
    last = text.at(-1) ?? last;
  }
  decoder.decode();
  if (/[^\r\n]/.test(last)) {
    throw new Error('the last line may be cut short: if it is complete, end it with a line break');
  }
}
