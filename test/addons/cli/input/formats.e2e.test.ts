import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { runCommand, startCommand } from '../../../support/command.js';
import { itOnPosix } from '../../../support/posix.js';
import { temporaryFolder } from '../../../support/programs.js';
import { lines, shell } from '../shell.js';

/** Returns the id of a row. At the id in `HOLD`, it waits for ever. */
const WORKER = `export default async ({ id }) => {
  if (id !== process.env.HOLD) return id;
  console.error('holding');
  await new Promise(() => setInterval(() => {}, 1000));
};`;
const idsUpTo = (count: number): string[] => Array.from({ length: count }, (_, at) => `0${at}`);
const tableOf = (ids: readonly string[]): string => `id,note\n${ids.map((id) => `${id},"two\nlines"\n`).join('')}`;

function folderWith(files: Record<string, string | Uint8Array>): string {
  const folder = temporaryFolder();
  for (const [name, content] of Object.entries({ 'w.mjs': WORKER, ...files }))
    writeFileSync(join(folder, name), content);
  return folder;
}
const run = (flags: string): string[] => `run w.mjs --size 1 ${flags}`.split(' ');

describe('rearguard run on other formats than lines of JSON', () => {
  it('reads a table from standard input, as the flags say', async () => {
    const flags = '--format csv --encoding utf-16le --delimiter : --skip-lines 1';
    const input = Buffer.from('\ufefftitle\r\nid:n\r\né:1\r\nshort', 'utf16le');
    expect(await runCommand(run(flags), input, folderWith({}))).toMatchObject({
      code: 3,
      stdout: '"é"\n',
      stderr: 'rearguard run: stdin:4: RangeError: the header has 2 fields, but the row has 1\n',
    });
  });

  it('stops at a value in a column without a name, unless --unnamed-columns allows it', async () => {
    const folder = folderWith({ 'a.csv': 'id,,n\n1,EUR,2\n' });
    expect(await runCommand(run('a.csv'), '', folder)).toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(/a\.csv:2: column 2 .*--unnamed-columns/),
    });
    expect(await runCommand(run('a.csv --unnamed-columns'), '', folder)).toMatchObject({ code: 0, stdout: '"1"\n' });
  });

  it('answers the first row of a pipe while the pipe is open', async () => {
    const { child, until, ended } = startCommand(run('--format tsv'), folderWith({}));
    child.stdin.write('id\tn\n1\t2\n');
    await until('stdout', /"1"/);
    child.stdin.end('3\t4\n');
    expect(await ended).toMatchObject({ code: 0, stdout: '"1"\n"3"\n' });
  });

  it('names the row or element of each failure, also in --dead', async () => {
    const { stdout, stderr, read } = await shell(
      'rearguard run w.mjs a.csv b.json -j 1 -k --key id --dead dead; echo $?',
      {
        'w.mjs': 'export default ({ id }) => { if (id < 0) throw new Error("negative"); return id; };',
        'a.csv': 'id,n\n1,"a\nb"\n"short\nrow"\n-2,c\n',
        'b.json': '[{"id":3},{"id":-4}]',
      },
    );
    expect(stdout).toBe('"1"\n3\n3\n');
    expect(stderr).toMatch(/a\.csv:4: RangeError.*\n.*a\.csv:6: .*negative.*\n.*b\.json, element 2: .*negative/);
    expect(JSON.parse(`[${read('dead').trim().replaceAll('\n', ',')}]`)).toMatchObject([
      { at: 'a.csv:4', input: '"short\nrow"' },
      { task: { id: '-2', n: 'c' } },
      { task: { id: -4 } },
    ]);
  });

  it('orders rows by --priority as numbers, not as text', async () => {
    // A worker that is ready early gets the first rows before the others are read, so those have the highest priority.
    const folder = folderWith({ 'a.csv': 'id\n2000\n1000\n9\n100\n-1\n20\n' });
    const { stdout } = await runCommand(run('a.csv --priority id'), '', folder);
    expect(stdout).toBe(lines(['2000', '1000', '100', '20', '9', '-1']));
  });

  it('solves only new and changed rows with --incremental, however the table is saved', async () => {
    const job = 'rearguard run w.mjs -j 1 --journal j --incremental --id id --output out';
    const { stderr, read } = await shell(`${job} a.csv 2> /dev/null; ${job} b.tsv`, {
      'w.mjs': 'export default ({ id, n }) => (console.error("solving", id), id + n);',
      'a.csv': 'id,n\n1,a\n2,b\n3,c\n',
      'b.tsv': 'id\tn\r\n"1"\ta\r\n2\tB\r\n4\td',
    });
    expect(stderr.match(/solving \d/g)).toEqual(['solving 2', 'solving 4']);
    expect(read('out')).toBe(lines(['1a', '2B', '4d']));
  });

  it('resumes with --no-quotes, and notices the finished rows that the flag changes', async () => {
    const folder = folderWith({ 'a.tsv': 'id\tn\n1\ta\n', 'b.tsv': 'id\tn\n1\t"a"\n' });
    const job = (flags: string) => runCommand(run(`${flags} --journal j --resume --only-new --id id`), '', folder);
    expect(await job('a.tsv')).toMatchObject({ code: 0, stdout: '"1"\n' });
    expect(await job('a.tsv --no-quotes')).toMatchObject({ code: 0, stdout: '' });
    expect(await job('b.tsv')).toMatchObject({ code: 0, stdout: '' });
    expect(await job('b.tsv --no-quotes')).toMatchObject({ code: 1, stderr: expect.stringContaining('changed') });
  });

  itOnPosix('resumes a killed job on a .csv.gz file, and has each row exactly once', async () => {
    const ids = idsUpTo(3_000);
    const folder = folderWith({ 'a.csv.gz': gzipSync(tableOf(ids)) });
    const args = run('a.csv.gz --journal j --resume --id id --output out');
    const { child, until, ended } = startCommand(args, folder, { HOLD: '02000' });
    await until('stderr', /holding/);
    child.kill('SIGKILL');
    await ended;
    expect(await runCommand(args, '', folder)).toMatchObject({ code: 0 });
    expect(readFileSync(join(folder, 'out'), 'utf8').trim().split('\n').sort()).toEqual(
      ids.map((id) => `"${id}"`).sort(),
    );
  });
});

describe('the progress of a CSV file without --total', () => {
  it('ends with a tick if all rows are done', async () => {
    const { stderr } = await runCommand(
      run('a.csv --progress always'),
      '',
      folderWith({ 'a.csv': tableOf(idsUpTo(3)) }),
    );
    expect(stderr).toMatch(/✔ +3 tasks in .*\n$/);
  });

  it('has no tick if the file is cut short, which is a usage error', async () => {
    const folder = folderWith({ 'a.csv.gz': gzipSync(tableOf(idsUpTo(3))).subarray(0, -4) });
    const { code, stderr } = await runCommand(run('a.csv.gz --progress always'), '', folder);
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringContaining('a.csv.gz: the gzip file is cut short'),
    });
    expect(stderr).not.toContain('✔');
  });

  itOnPosix('has a percentage, and no tick if the job is stopped before it has read all rows', async () => {
    const waiting = `import { existsSync } from 'node:fs';
      import { setTimeout } from 'node:timers/promises';
      export default async ({ id }) => { while (id === '01' && !existsSync('go')) await setTimeout(10); };`;
    const folder = folderWith({ 'w.mjs': waiting, 'a.csv': tableOf(idsUpTo(10)) });
    const { child, until, ended } = startCommand(run('a.csv --progress always --queue-capacity 1'), folder);
    await until('stderr', /1 of 10 tasks \(10 %\)/);
    child.kill('SIGINT');
    await until('stderr', /interrupted/);
    writeFileSync(join(folder, 'go'), '');
    expect(await ended).toMatchObject({ code: 130, stderr: expect.stringMatching(/^! +2 tasks in /m) });
  });
});
