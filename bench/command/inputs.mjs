import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'csv-parse/sync';

/** Returns the path of a load's input as `csv` or `ndjson`, and writes it if needed. */
export function inputOf({ name, file, rows }, format, scale) {
  const source = fileURLToPath(new URL(`../node_modules/${file}`, import.meta.url));
  if (format === 'csv' && !rows) return source;
  const path = join(process.env.BENCH_FOLDER, `${name}.${format}`);
  if (existsSync(path)) return path;

  const [header, ...lines] = format === 'csv' ? csvLines(source) : ['', ...jsonLines(source)];
  writeFileSync(path, header);
  for (let left = rows ? Math.ceil(rows * scale) : lines.length; left > 0; left -= lines.length)
    appendFileSync(path, lines.slice(0, left).join(''));
  return path;
}

/** Each row as it stands in the file, with its quotes and its line break. No cell of these files has a line break. */
const csvLines = (source) =>
  readFileSync(source, 'utf8')
    .match(/.+(\r?\n|$)/g)
    .map(withLineBreak);

const withLineBreak = (line) => (line.endsWith('\n') ? line : `${line}\n`);

/** csv-parse is not the parser of the command, so the two check each other. */
const jsonLines = (source) => parse(readFileSync(source), { columns: true }).map((row) => `${JSON.stringify(row)}\n`);
