import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import Papa from 'papaparse';
import { expect, test } from 'vitest';
import { newProject, ROOT, start, temporaryFolder } from '../../support/programs.js';
import { runs } from '../../support/property-runs.js';

const RECIPES = 'examples/recipes';
const HEADER = 'id,customer,date,amount\n';
const SAMPLE = readFileSync(join(ROOT, RECIPES, 'orders.csv'), 'utf8');
const ADA = ['007', 'Lovelace, Ada', '2026-01-31', 1250];
const ZOE = ['A-2', "Zoë O'Brien\nAccounts", '2026-02-01', 199_900];

/** Returns a function that writes `orders.csv`, runs the program on one database, and reads its table. */
function newDatabase() {
  const home = temporaryFolder();
  return async (content?: string | Buffer, ...nodeOptions: string[]) => {
    if (content !== undefined) writeFileSync(join(home, 'orders.csv'), content);
    const program = join(ROOT, RECIPES, 'csv-to-database.ts');
    const ending = await start('node', [...nodeOptions, program], home).ended;
    const db = new DatabaseSync(join(home, 'orders.db'));
    const rows = db.prepare('SELECT id, customer, date, cents FROM orders ORDER BY rowid').all();
    db.close();
    return { ...ending, rows: rows.map((row) => Object.values(row)) };
  };
}

const load = (content?: string | Buffer) => newDatabase()(content);
const success = (...rows: unknown[][]) => ({ code: 0, stdout: `loaded ${rows.length} orders\n`, stderr: '', rows });
const manyRows = (count: number) => Array.from({ length: count }, (_, id) => [`${id}`, 'é', '2026-01-31', id * 100]);
const manyLines = (count: number) => Array.from({ length: count }, (_, id) => `${id},é,2026-01-31,${id}\n`).join('');

type Row = { line: number; id: string; customer: string; date: string; amount: string; problem?: string };
const reader = pathToFileURL(join(ROOT, RECIPES, 'read-csv.ts')).href;
const { readCsv }: { readCsv(path: string): AsyncIterable<Row> } = await import(reader);

/** Runs only the reader of the program, which needs no process. */
async function read(content: string | Buffer, name = 'orders.csv', folder = temporaryFolder()) {
  writeFileSync(join(folder, name), content);
  const rows: Row[] = [];
  for await (const row of readCsv(join(folder, name))) rows.push(row);
  return rows;
}

const withDelimiter = (delimiter: string) => SAMPLE.replace(/,(?! )/g, delimiter);
const withColumn = (name: string, cell: string) =>
  SAMPLE.replace('amount', `amount,${name}`).replace(/(50|1999)\n/g, `$1,${cell}\n`);
const SAMPLE_ROWS = [
  { line: expect.any(Number), id: '007', customer: ADA[1], date: '2026-01-31', amount: '12.50' },
  { line: expect.any(Number), id: 'A-2', customer: ZOE[1], date: '2026-02-01', amount: '1999' },
];

test('the sample loads', async () => {
  expect(await load(SAMPLE)).toEqual(success(ADA, ZOE));
});

test.each([
  ['a byte order mark before a quoted header', `\uFEFF${SAMPLE.replace('id', '"id"')}`],
  ['CRLF', SAMPLE.replaceAll('\n', '\r\n')],
  ['CR', SAMPLE.replaceAll('\n', '\r')],
  ['mixed line endings', SAMPLE.replace('\n', '\r\n').replace('50\n', '50\r')],
  ['semicolons and an unquoted comma', withDelimiter(';').replace('"Lovelace, Ada"', 'Lovelace, Ada')],
  ['tabs', withDelimiter('\t')],
  ['bars', withDelimiter('|')],
  ['a space after each comma', withDelimiter(', ')],
  ['spaces after each semicolon', withDelimiter(';  ')],
  ['a space after some commas', withDelimiter(', ').replaceAll(', "', ',"')],
  ['padded fields', SAMPLE.replace('007', ' 007 ').replace('date', 'date ').replace('Ada"', 'Ada" ')],
  ['a line that declares the delimiter', `sep=;\n${withDelimiter(';')}`],
  ['empty rows', `\n,,,\n${SAMPLE.replace('50\n', '50\n\n,,,\n')}\n`],
  ['an empty column', withColumn('', '')],
  ['a column named "problem"', withColumn('problem', 'late')],
  [
    'a column name of two lines',
    withDelimiter(';')
      .replace('id', '"a\nb";id')
      .replace(/007|A-2/g, ';$&'),
  ],
  [
    'reordered, capitalised and extra columns',
    `Amount,Note,Date,ID,Customer\n12.50,x,2026-01-31,007,"Lovelace, Ada"\n1999,,2026-02-01,A-2,"${ZOE[1]}"\n`,
  ],
])('a file with %s gives the right rows', async (_, content) => {
  expect(await read(content)).toEqual(SAMPLE_ROWS);
});

test('what a CSV writer has written comes back, each row with the line on which it begins', async () => {
  const folder = temporaryFolder();
  const text = fc.string({ unit: fc.constantFrom('a', 'é', '"', ',', ';', '|', ' ', '\n') });
  const format = fc.record({
    delimiter: fc.constantFrom(',', ';', '|', '\t'),
    newline: fc.constantFrom('\n', '\r\n', '\r'),
    quotes: fc.boolean(),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(text, { minLength: 1 }), format, async (customers, options) => {
      const data = customers.map((customer, at) => ({ id: `${at}`, customer, date: '', amount: '1' }));
      const lineOf = (at: number) => at + 1 + customers.slice(0, at).join().split('\n').length;
      expect(await read(Papa.unparse(data, options), 'orders.csv', folder)).toEqual(
        data.map((row, at) => ({ ...row, customer: row.customer.trim(), line: lineOf(at) })),
      );
    }),
    runs(1_000),
  );
});

test.each([
  [',', '27" screen', '27" screen'],
  [',', '"Nord" Ltd', '"Nord" Ltd'],
  [',', '"Ada\n\tAccounts"', 'Ada\n\tAccounts'],
  [',', 'sep=;', 'sep=;'],
  [';', 'a| "b" c', 'a| "b" c'],
  [',', ' ""', ''],
  [',', '" """""', '""'],
  ['\t', 'Cafe "Nord" Ltd', 'Cafe "Nord" Ltd'],
  ['\t', '"Nord" Ltd', '"Nord" Ltd'],
])('between the delimiters %j, the field %j is read as %j', async (delimiter, field, customer) => {
  const content = 'customer,id,date,amount\n?,1,,1\n?,2,,1\n'.replaceAll(',', delimiter).replaceAll('?', field);
  expect(await read(content)).toMatchObject([
    { id: '1', customer },
    { id: '2', customer },
  ]);
});

test('a quoted field loses its quotes before a field that only begins with a quoted word', async () => {
  expect(await read('id,customer,date,amount\n"1","Nord" Ltd,,1\n')).toMatchObject([
    { id: '1', customer: '"Nord" Ltd' },
  ]);
});

test('a quoted field after a space may begin with a quote', async () => {
  expect(await read('id, customer, date, amount\n1, """Q"" Ltd", , 1\n')).toMatchObject([{ customer: '"Q" Ltd' }]);
});

test('a name that ends in .gz is unpacked, and a cut file is refused', async () => {
  expect(await read(gzipSync(SAMPLE), 'orders.csv.gz')).toEqual(SAMPLE_ROWS);
  await expect(read(gzipSync(SAMPLE).subarray(0, -10), 'orders.csv.gz')).rejects.toThrow('unexpected end of file');
});

test('the last line needs no line break, so a file that is cut inside its last field loads', async () => {
  expect(await load(`${SAMPLE}3,27" screen,2026-01-31,1234`.slice(0, -2))).toEqual(
    success(ADA, ZOE, ['3', '27" screen', '2026-01-31', 1200]),
  );
});

test('a header alone loads no rows', async () => {
  expect(await load(HEADER)).toEqual(success());
});

test('text that looks like SQL or a number stays text', async () => {
  const sql = "'); DROP TABLE orders; --";
  expect(await load(`${HEADER}1e3,${sql},2026-01-31,0.29\n9007199254740993,0.10,2024-02-29,-1.1\n`)).toEqual(
    success(['1e3', sql, '2026-01-31', 29], ['9007199254740993', '0.10', '2024-02-29', -110]),
  );
});

test('each invalid row is reported with its line, and the other rows are loaded', async () => {
  const invalid = [
    ['3,x,01/02/2026,1', 'date "01/02/2026" must be a day such as 2026-01-31'],
    ['4,x,2026-02-30,1', 'date "2026-02-30" must be a day such as 2026-01-31'],
    ['5,x,2026-01-31,1.234', 'amount "1.234" must look like 1234.50'],
    ['6,x,2026-01-31,"1,23"', 'amount "1,23" must look like 1234.50'],
    ['7,x,2026-01-31,', 'amount "" must look like 1234.50'],
    ['8,x\0y,2026-01-31,1', 'customer has a zero byte'],
    ['1.2E+11,x,2026-01-31,1', 'id "1.2E+11" must look like A-17'],
    ['Total,,,2011.50', 'date "" must be a day such as 2026-01-31'],
    ['Total,2011.50', 'the header has 4 fields, but the row has 2'],
    ['9,Lovelace, Ada,2026-01-31,1', 'the header has 4 fields, but the row has 5'],
    ['10,"Big" and "Small",2026-01-31,1', 'a quote inside a quoted field must be doubled'],
    ['11,"Joe "Bob"",2026-01-31,1', 'a quote inside a quoted field must be doubled'],
    ['12,x,2026-01-31,1,', 'the header has 4 fields, but the row has 5'],
    ['007,x,2026-01-31,1', 'id "007" is a duplicate'],
  ];
  const content = SAMPLE + invalid.map(([line]) => `${line}\n`).join('');
  expect(await load(content.replaceAll('\n', '\r\n'))).toEqual({
    ...success(ADA, ZOE),
    code: 1,
    stderr: invalid.map(([, problem], index) => `orders.csv: line ${index + 5}: ${problem}\n`).join(''),
  });
});

test('a row that is short or not UTF-8 is reported with the line on which it begins, and later rows load', async () => {
  const before = Buffer.from(`${HEADER}1,"Bäckerei\nNord",2026-01-31,1\n2,"x\ny"\n`, 'latin1');
  const halfACharacter = Buffer.from('3,x,2026-01-31,1é').subarray(0, -1);
  const notUtf8 = 'the row is not UTF-8: save the file as "CSV UTF-8"';
  expect(await load(Buffer.concat([before, Buffer.from(SAMPLE.replace(HEADER, '')), halfACharacter]))).toEqual({
    ...success(ADA, ZOE),
    code: 1,
    stderr: [`2: ${notUtf8}`, '4: the header has 4 fields, but the row has 2', `9: ${notUtf8}`]
      .map((problem) => `orders.csv: line ${problem}\n`)
      .join(''),
  });
});

test('a character that is split between two reads stays whole', async () => {
  const customer = `${'x'.repeat(64 * 1024 - `${HEADER}1,`.length - 1)}é`;
  expect(await read(`${HEADER}1,${customer},2026-01-31,1\n`)).toMatchObject([{ customer }]);
});

test('a CRLF that is split between two reads counts as one line break', async () => {
  const start = `${HEADER}1,`;
  const end = ',2026-01-31,1\r';
  const name = 'x'.repeat(64 * 1024 - start.length - end.length);
  expect(await read(`${start}${name}${end}\nTotal,,,1\r\n`)).toMatchObject([{ line: 2 }, { line: 3 }]);
});

test('a duplicate in a later batch is reported in every run, and the first row stays', async () => {
  const run = newDatabase();
  const content = `${HEADER}${manyLines(2_500)}0,again,2026-01-31,1\n`;
  const ending = { ...success(...manyRows(2_500)), code: 1, stderr: 'orders.csv: line 2502: id "0" is a duplicate\n' };
  expect(await run(content)).toEqual(ending);
  expect(await run(content)).toEqual(ending);
});

const OPEN_QUOTE = 'line 5: a quote does not close where its field ends';

test.each([
  ['nothing in it', '', 'the file is empty'],
  ['a repeated column', 'id,customer,date,amount,amount\n', 'needs one column "amount"'],
  ['a missing column', 'id,customer,date\n', 'needs one column "amount"'],
  ['UTF-16', Buffer.from(`\uFEFF${SAMPLE}`, 'utf16le'), 'the file is not UTF-8: save it as "CSV UTF-8"'],
  ['a quote that swallows rows', `${SAMPLE}3,"x,2026-01-31,1\n4,"y",2026-01-31,1\n`, OPEN_QUOTE],
  ['tabs, and two quotes around rows', `${withDelimiter('\t')}3\t"x\t\t1\n4\t27"\t\t1\n`, OPEN_QUOTE],
  ['a quote that closes too late', `${SAMPLE}3,"${`${'x'.repeat(999)}\n`.repeat(1_001)}",,1\n`, OPEN_QUOTE],
])('a file with %s is refused', async (_, content, cause) => {
  await expect(read(content)).rejects.toThrow(cause);
});

test.each([
  ['a missing file', undefined, /ENOENT.*orders\.csv/, 0],
  ['a title above the header', `Orders\n${SAMPLE}`, /the first line needs one column "id", but has: Orders/, 0],
  ['a quote that is never closed', `${SAMPLE}3,"x,2026-01-31,1\n`, OPEN_QUOTE, 2],
])('%s stops the job, names the cause, and loads no wrong row', async (_, content, cause, maxRows) => {
  const { rows, ...ending } = await load(content);
  expect(ending).toEqual({ code: 1, stdout: '', stderr: expect.stringMatching(cause) });
  expect(rows).toEqual([ADA, ZOE].slice(0, Math.min(rows.length, maxRows)));
});

test('a rerun loads mended rows and updates changed ones, and keeps rows that have left the file', async () => {
  const run = newDatabase();
  expect(await run(SAMPLE.replace('1999', '"1,999"'))).toMatchObject({ code: 1, rows: [ADA] });
  expect(await run(SAMPLE)).toEqual(success(ADA, ZOE));
  expect(await run(`${HEADER}007,Ada,2026-03-01,1\n`)).toEqual({
    ...success(['007', 'Ada', '2026-03-01', 100], ZOE),
    stdout: 'loaded 1 orders\n',
  });
});

/** The job kills itself at its first message, because it could finish before a signal from the test arrives. */
const KILL_AT_A_MESSAGE = `data:text/javascript,console.error = () => process.kill(process.pid, 'SIGKILL');`;

test('after a kill, a rerun leaves each row there once', async () => {
  const run = newDatabase();
  const content = HEADER + manyLines(5_500).replace('\n2500,', '\nSubtotal,,,1\n2500,');
  expect(await run(content, '--import', KILL_AT_A_MESSAGE)).toMatchObject({ stdout: '', rows: manyRows(2_000) });
  expect(await run()).toEqual({
    ...success(...manyRows(5_500)),
    code: 1,
    stderr: 'orders.csv: line 2502: date "" must be a day such as 2026-01-31\n',
  });
});

test('with the journal that the page names, a batch runs again only if its rows or its solver have changed', async () => {
  const home = newProject(join(ROOT, RECIPES));
  for (const name of ['rxjs', 'papaparse']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(home, 'node_modules', name), 'junction');
  }
  const edit = (file: string, from: string | RegExp, to: string) =>
    writeFileSync(join(home, file), readFileSync(join(home, file), 'utf8').replace(from, to));
  const option = readFileSync(join(ROOT, 'docs/recipes/csv-to-database.md'), 'utf8').match(/`(journal: .*?)`/)?.[1];
  edit('csv-to-database.ts', /^/, "import { fileJournal } from 'rearguard/journal';");
  edit('csv-to-database.ts', 'ordered: true', `$&, ${option}`);
  edit('csv.worker.ts', /^/, "import { appendFileSync } from 'node:fs';");
  edit('csv.worker.ts', 'const orders', "appendFileSync('solved', rows[0].line + ' '); $&");
  writeFileSync(join(home, 'orders.csv'), `${HEADER}${manyLines(1_500)}0,again,2026-01-31,1\n`);

  /** Returns the first line of each batch that a worker has solved. */
  async function run() {
    writeFileSync(join(home, 'solved'), '');
    expect(await start('node', ['csv-to-database.ts'], home).ended).toEqual({
      code: 1,
      stdout: 'loaded 1500 orders\n',
      stderr: expect.stringContaining('orders.csv: line 1502: id "0" is a duplicate\n'),
    });
    return readFileSync(join(home, 'solved'), 'utf8').match(/\d+/g)?.sort();
  }
  expect(await run()).toEqual(['1002', '2']);
  edit('orders.csv', '1200,é', '1200,mended');
  expect(await run()).toEqual(['1002']);
  edit('csv.worker.ts', '* 100', '* 1000');
  expect(await run()).toEqual(['1002', '2']);
});
