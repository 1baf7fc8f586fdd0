import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from '@photostructure/sqlite';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../../../support/programs.js';

const RECIPES = 'docs/assets/snippets/recipes';
const HEADER = 'id,customer,date,amount\n';
const SAMPLE = readFileSync(join(ROOT, RECIPES, 'orders.csv'), 'utf8');
const ADA = ['007', 'Lovelace, Ada', '2026-01-31', 1250];
const ZOE = ['A-2', "Zoë O'Brien\nAccounts", '2026-02-01', 199_900];

/** Returns a function that writes `orders.csv`, runs the program on one database, and reads its table. */
function newDatabase() {
  const home = temporaryFolder();
  return async (content?: string | Buffer, ...nodeOptions: string[]) => {
    if (content !== undefined) writeFileSync(join(home, 'orders.csv'), content);
    const program = join(ROOT, 'build', RECIPES, 'csv-to-database.js');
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

test.each([
  ['the sample', SAMPLE],
  ['a byte order mark before a quoted header', `\uFEFF${SAMPLE.replace('id', '"id"')}`],
  ['CRLF', SAMPLE.replaceAll('\n', '\r\n')],
  ['mixed line endings', SAMPLE.replace('\n', '\r\n').replace('50\n', '50\r')],
  ['semicolons and an unquoted comma', SAMPLE.replace(/,(?! )/g, ';').replace('"Lovelace, Ada"', 'Lovelace, Ada')],
  ['tabs', SAMPLE.replace(/,(?! )/g, '\t')],
  ['empty rows', SAMPLE.replace('50\n', '50\n\n,,,\n')],
  [
    'reordered, capitalised and extra columns',
    `Amount,Note,Date,ID,Customer\n12.5,x,2026-01-31,007,"Lovelace, Ada"\n1999.00,,2026-02-01,A-2,"${ZOE[1]}"\n`,
  ],
])('%s gives the right rows', async (_, content) => {
  expect(await load(content)).toEqual(success(ADA, ZOE));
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
    ['007,x,2026-01-31,1', 'id "007" is a duplicate'],
  ];
  const content = SAMPLE + invalid.map(([line]) => `${line}\n`).join('');
  expect(await load(content.replaceAll('\n', '\r\n'))).toEqual({
    ...success(ADA, ZOE),
    code: 1,
    stderr: invalid.map(([, problem], index) => `orders.csv: line ${index + 5}: ${problem}\n`).join(''),
  });
});

test('a CRLF that is split between two reads counts as one line break', async () => {
  const start = `${HEADER}1,`;
  const end = ',2026-01-31,1\r';
  const name = 'x'.repeat(64 * 1024 - start.length - end.length);
  expect(await load(`${start}${name}${end}\nTotal,,,1\r\n`)).toMatchObject({
    stderr: expect.stringMatching(/^orders\.csv: line 3: date/),
  });
});

test('a duplicate in a later batch is reported in every run, and the first row stays', async () => {
  const run = newDatabase();
  const content = `${HEADER}${manyLines(2_500)}0,again,2026-01-31,1\n`;
  const ending = { ...success(...manyRows(2_500)), code: 1, stderr: 'orders.csv: line 2502: id "0" is a duplicate\n' };
  expect(await run(content)).toEqual(ending);
  expect(await run(content)).toEqual(ending);
});

test.each([
  ['a missing file', undefined, /ENOENT.*orders\.csv/],
  ['an empty file', '', /the file is empty/],
  ['a title above the header', `Orders\n${SAMPLE}`, /the first line needs one column "id", but has: Orders/],
  ['a repeated column', 'id,customer,date,amount,amount\n', /needs one column "amount"/],
  ['a row with too few fields', `${SAMPLE}Total,2011.50\n`, /columns length is 4, got 2 on line 5/],
  ['a quote that is never closed', `${SAMPLE}3,"x,2026-01-31,1\n`, /Quote Not Closed.*line 5/],
  ['a last row that is cut short', SAMPLE.slice(0, -2), /the last line may be cut short/],
  ['Latin-1', Buffer.from(SAMPLE, 'latin1'), /not valid for encoding utf-8/],
  ['UTF-16', Buffer.from(`\uFEFF${SAMPLE}`, 'utf16le'), /not valid for encoding utf-8/],
  ['half a character at the end', Buffer.from(`${SAMPLE}é`).subarray(0, -1), /not valid for encoding utf-8/],
])('%s stops the job, names the cause, and loads no wrong row', async (_, content, cause) => {
  const { rows, ...ending } = await load(content);
  expect(ending).toEqual({ code: 1, stdout: '', stderr: expect.stringMatching(cause) });
  expect(rows).toEqual([ADA, ZOE].slice(0, rows.length));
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
