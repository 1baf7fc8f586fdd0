import { createHash } from 'node:crypto';
import { linkSync, readdirSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { itOnPosix } from '../../support/posix.js';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const RECIPES = 'examples/recipes';
const EARLIER_OUTPUT = 'from an earlier run\n';
const INVALID_ID = 'id must be an integer of at most 15 digits';

function fileWith(content: string | Buffer, name = 'orders.ndjson'): string {
  const path = join(temporaryFolder(), name);
  writeFileSync(path, content);
  return path;
}

const earlierOutput = (): string => fileWith(EARLIER_OUTPUT, 'clean.ndjson');

/** The ending of a job that failed with `message`, and left `written` in its output. */
const refusal = (message: string, written = EARLIER_OUTPUT) => ({
  code: 1,
  stdout: '',
  stderr: expect.stringContaining(message),
  written,
});

async function runJob(job: string, inputPath: string, { piped = '', outputPath = earlierOutput() } = {}) {
  const args = [join(RECIPES, job), inputPath, outputPath];
  const ending = await start('node', args, ROOT, {}, { stdin: 'pipe', input: piped }).ended;
  return { ...ending, written: readFileSync(outputPath, 'utf8') };
}

/** The same job as a plain loop, which shares no code with the recipe. */
function runLoop(text: string) {
  const lines = text === '' ? [] : text.replace(/\n$/, '').split('\n');
  const orders: string[] = [];
  let skipped = '';
  for (const [index, line] of lines.entries()) {
    if (line.trim() === '') continue;
    try {
      const { id, email, cents } = JSON.parse(line);
      if (id === undefined) throw new TypeError(INVALID_ID);
      const customer = createHash('sha256').update(email).digest('hex').slice(0, 16);
      orders.push(`${JSON.stringify({ id, customer, total: cents / 100 })}\n`);
    } catch (error) {
      skipped += `skipped line ${index + 1}: ${error}\n`;
    }
  }
  const code = skipped === '' ? 0 : 1;
  return { code, stdout: `${skipped}loaded ${orders.length} orders\n`, stderr: '', written: orders.join('') };
}

const order = (id: number, email = 'ada@example.com'): string => JSON.stringify({ id, email, cents: id });

/** Has more chunks than the queue holds. Every 2,000th line is invalid, including the first and the last. */
const LARGE = Array.from({ length: 6_001 }, (_, id) => (id % 2_000 === 0 ? '{}' : order(id, 'é'.repeat(500)))).join(
  '\n',
);

describe.each(['etl.ts', 'etl-ranges.ts', 'etl-lines.ts', 'etl-resume.ts'])('%s', (job) => {
  test('prints what the recipe shows', async () => {
    const { stdout } = await runJob(job, join(RECIPES, 'orders.ndjson'));
    expect(readFileSync(join(ROOT, 'docs/recipes/etl.md'), 'utf8')).toContain(`\`\`\`text\n${stdout}\`\`\``);
  });

  test.each([
    ['CRLF', `${order(1)}\r\n{}\r\n${order(3)}\r\n`],
    ['no last line break', `${order(1)}\n${order(2)}`],
    ['an empty file', ''],
    ['blank lines', `\n${order(1)}\n \t\r\n${order(4)}\n\n`],
    ['an invalid line after a blank one', `\n{}\n`],
    ['a line longer than a chunk', `${order(1)}\n${order(2, 'x'.repeat(2_500_000))}\n{}\n${order(4)}\n`],
    // The two-byte characters start at odd offsets, so every read of an even size ends inside one.
    ["a character across a chunk's edge", `${order(1, 'é'.repeat(600_000))}\n${order(2)}\n`],
    ['other line separators within a record', '{"id":1,\r"email":"a\u2028b\u2029c","cents":1}\n'],
    ['invalid lines throughout a large file', LARGE],
  ])('matches a loop for %s', async (_, text) => {
    expect(await runJob(job, fileWith(text))).toEqual(runLoop(text));
  });

  test('drops the byte order marks of joined files', async () => {
    const text = `${order(1)}\r\n`;
    expect(await runJob(job, fileWith(`\uFEFF${text}\uFEFF${text}`))).toEqual(runLoop(text + text));
  });

  test('reports a line that is not UTF-8, and keeps its neighbours', async () => {
    const line = (id: number): string => `${order(id, 'bär@example.com')}\n`;
    const bytes = Buffer.concat([Buffer.from(line(1)), Buffer.from(line(2), 'latin1'), Buffer.from(line(3))]);
    expect(await runJob(job, fileWith(bytes))).toEqual({
      ...runLoop(line(1) + line(3)),
      code: 1,
      stdout: 'skipped line 2: TypeError: the line is not UTF-8 text\nloaded 2 orders\n',
    });
  });

  test('names the encoding as the fault of each line of a UTF-16 file', async () => {
    const bytes = Buffer.from(`\uFEFF${order(1)}\r\n${order(2)}`, 'utf16le');
    const skipped = [1, 2].map((line) => `skipped line ${line}: TypeError: the line is not UTF-8 text\n`).join('');
    expect(await runJob(job, fileWith(bytes))).toMatchObject({
      code: 1,
      stdout: `${skipped}loaded 0 orders\n`,
      written: '',
    });
  });

  test('reports each value that it would have to convert or round, and exits with 1', async () => {
    const invalid = [
      ...['"A-17"', '"007"', '9007199254740993', '1.5', 'null', 'true'].map((id) => ({
        line: `{"id":${id},"email":"a","cents":1}`,
        reason: INVALID_ID,
      })),
      ...['"1"', '0.5', '9007199254740991', '-9007199254740991'].map((cents) => ({
        line: `{"id":1,"email":"a","cents":${cents}}`,
        reason: 'cents must be an integer of at most 15 digits',
      })),
      { line: '{"id":1,"cents":1}', reason: 'email must be a string' },
    ];
    const text = [...invalid.map(({ line }) => line), order(999_999_999_999_999)].join('\n');
    const skipped = invalid.map(({ reason }, index) => `skipped line ${index + 1}: TypeError: ${reason}\n`).join('');
    expect(await runJob(job, fileWith(text))).toMatchObject({
      code: 1,
      stdout: `${skipped}loaded 1 orders\n`,
      written: expect.stringMatching(/^\{"id":999999999999999,"customer":"\w+","total":9999999999999\.99\}\n$/),
    });
  });

  test('refuses to overwrite its input', async () => {
    const path = fileWith(order(1));
    expect(await runJob(job, path, { outputPath: path })).toEqual(refusal('is also the input', order(1)));
    expect(readdirSync(dirname(path))).toEqual(['orders.ndjson']);
  });

  itOnPosix.each([
    ['hard', linkSync],
    ['symbolic', symlinkSync],
  ])('refuses to overwrite its input through a %s link', async (_, link) => {
    const inputPath = fileWith(order(1));
    const outputPath = `${inputPath}.link`;
    link(inputPath, outputPath);
    expect(await runJob(job, inputPath, { outputPath })).toEqual(refusal('is also the input', order(1)));
  });

  test('keeps the earlier output if the input is missing', async () => {
    const ending = await runJob(job, join(temporaryFolder(), 'missing'));
    expect(ending).toMatchObject({ code: 1, stderr: expect.stringContaining('ENOENT'), written: EARLIER_OUTPUT });
  });
});

test('etl-stop.ts matches a loop if nothing interrupts it', async () => {
  expect(await runJob('etl-stop.ts', fileWith(LARGE))).toEqual(runLoop(LARGE));
});

itOnPosix('etl-stop.ts writes the finished orders after Ctrl-C, and says that it was interrupted', async () => {
  const outputPath = earlierOutput();
  const job = start('node', [join(RECIPES, 'etl-stop.ts'), '-', outputPath], ROOT, {}, { stdin: 'pipe' });
  job.child.stdin?.write(`${order(1)}\n{}\n`);
  await job.until('stdout', /skipped line 2/);
  job.signal('SIGINT');
  expect(await job.ended).toMatchObject({
    code: 130,
    stdout: expect.stringMatching(/\nInterrupted: the output is incomplete\.\nloaded 1 orders\n$/),
    stderr: expect.not.stringContaining('Warning'),
  });
  expect(readFileSync(outputPath, 'utf8')).toBe(runLoop(order(1)).written);
});

test('etl.ts matches a loop for a pipe', async () => {
  expect(await runJob('etl.ts', '-', { piped: LARGE })).toEqual(runLoop(LARGE));
});

test('etl.ts matches a loop for a compressed file', async () => {
  expect(await runJob('etl.ts', fileWith(gzipSync(LARGE), 'orders.gz'))).toEqual(runLoop(LARGE));
});

test('etl.ts fails if a compressed file is incomplete', async () => {
  const ending = await runJob('etl.ts', fileWith(gzipSync(order(1)).subarray(0, -10), 'orders.gz'));
  expect(ending).toMatchObject({ code: 1, stderr: expect.stringContaining('unexpected end of file') });
});

itOnPosix.each(['etl.ts', 'etl-lines.ts'])('%s refuses to overwrite the file on its standard input', async (job) => {
  const path = fileWith(order(1));
  const args = ['-c', '"$0" "$1" - "$2" < "$2"', process.execPath, join(RECIPES, job), path];
  const ending = await start('sh', args).ended;
  expect({ ...ending, written: readFileSync(path, 'utf8') }).toEqual(refusal('is also the input', order(1)));
});

describe.each(['etl-ranges.ts', 'etl-resume.ts'])('%s', (job) => {
  itOnPosix.each(['/dev/stdin', '-'])('refuses the pipe %s', async (path) => {
    expect(await runJob(job, path, { piped: order(1) })).toEqual(refusal(`${path} is not a regular file`));
  });

  test('refuses a compressed file', async () => {
    expect(await runJob(job, fileWith(gzipSync(order(1)), 'orders.gz'))).toEqual(refusal('is compressed'));
  });
});

describe('an interrupted etl-resume.ts', () => {
  const JOB = 'etl-resume.ts';
  const MODIFIED = new Date('2020-01-01');
  const TEXT = `${LARGE}\n${LARGE}`;

  function writeInput(path: string, text: string, modified = MODIFIED): void {
    writeFileSync(path, text);
    utimesSync(path, modified, modified);
  }

  function newFiles() {
    const inputPath = join(temporaryFolder(), 'orders.ndjson');
    writeInput(inputPath, TEXT);
    return { inputPath, outputPath: earlierOutput() };
  }

  /** Starts the job, and blocks it when it reports the invalid line `lineNumber`. */
  async function runUntilLine(lineNumber: number, inputPath: string, outputPath: string) {
    const preload = new URL('../../fixtures/block-at-message.mjs', import.meta.url).href;
    const args = ['--import', preload, join(RECIPES, JOB), inputPath, outputPath];
    const running = start('node', args, ROOT, { BLOCK_AT: `skipped line ${lineNumber}:` });
    await running.until('stdout', /blocked/);
    return running;
  }

  async function killAtLine(lineNumber: number, inputPath: string, outputPath: string): Promise<void> {
    const running = await runUntilLine(lineNumber, inputPath, outputPath);
    await running.kill();
  }

  test('writes the same bytes after two kills, and deletes its journal', async () => {
    const { inputPath, outputPath } = newFiles();
    await killAtLine(2_001, inputPath, outputPath);
    await killAtLine(6_001, inputPath, outputPath);
    expect(await runJob(JOB, inputPath, { outputPath })).toEqual(runLoop(TEXT));
    expect(readdirSync(dirname(outputPath))).toEqual(['clean.ndjson']);
  });

  test('resumes however the path of its input is spelled', async () => {
    const { inputPath, outputPath } = newFiles();
    const path = relative(ROOT, inputPath);
    await killAtLine(2_001, path, outputPath);
    await killAtLine(6_001, `./${path}`, outputPath);
    expect(await runJob(JOB, inputPath, { outputPath })).toEqual(runLoop(TEXT));
  });

  test('does not process a finished range again', async () => {
    const { inputPath, outputPath } = newFiles();
    await killAtLine(2_001, inputPath, outputPath);
    // The size and the time stay the same, so only reading the range again would reveal the edit.
    writeInput(inputPath, TEXT.replace('"id":1,', '"id":9,'));
    expect(await runJob(JOB, inputPath, { outputPath })).toEqual(runLoop(TEXT));
  });

  test('leaves the output alone while another run has the journal', async () => {
    const { inputPath, outputPath } = newFiles();
    await runUntilLine(4_001, inputPath, outputPath);
    const written = readFileSync(outputPath, 'utf8');
    expect(await runJob(JOB, inputPath, { outputPath })).toEqual(refusal('in use', written));
  });

  test.each([
    ['has another size', `${order(1)}\n${TEXT}`, MODIFIED],
    ['has another time', TEXT.replace('"id":1,', '"id":9,'), new Date('2020-01-02')],
    ['is now empty', '', MODIFIED],
  ])('leaves the output alone if the input %s, until the journal is deleted', async (_, text, modified) => {
    const { inputPath, outputPath } = newFiles();
    await killAtLine(4_001, inputPath, outputPath);
    const written = readFileSync(outputPath, 'utf8');
    writeInput(inputPath, text, modified);
    expect(await runJob(JOB, inputPath, { outputPath })).toEqual(refusal('belongs to another job', written));

    const folder = dirname(outputPath);
    const journalFiles = readdirSync(folder).filter((name) => name.startsWith('clean.ndjson.journal'));
    for (const name of journalFiles) rmSync(join(folder, name));
    expect(await runJob(JOB, inputPath, { outputPath })).toEqual(runLoop(text));
  });
});
