import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../../support/programs.js';
import { lines, shell } from '../shell.js';

/** An input with these prices, by their ids. */
const orders = (prices: Record<string, unknown>): string =>
  lines(Object.entries(prices).map(([id, price]) => ({ id, price })));

/** The worker notes each task that it runs in the file `ran`. */
const job = {
  'worker.mjs': `import { appendFileSync } from 'node:fs';
    import { factor } from './factor.mjs';
    export default ({ id, price }) => {
      appendFileSync('ran', id);
      if (typeof price === 'string') throw new Error('the price is ' + price);
      return id + factor * price;
    };`,
  'factor.mjs': 'export const factor = 2;',
  first: orders({ a: 1, b: 2, c: 3 }),
};
const BIN = join(ROOT, 'dist/node/cli/rearguard.js');
const FIRST_RESULTS = lines(['a2', 'b4', 'c6']);
const run = 'rearguard run worker.mjs --size 1';
const onThreads = `${run} --isolation thread`;
const sorted = (text: string): string[] => text.split('\n').sort();

describe('rearguard run --incremental', () => {
  const incremental = `${onThreads} --journal j --incremental --output out`;

  it.each(['--id id', '--id id --ordered', '--ordered'])(
    'runs only edited and new tasks, and leaves the files of a clean run: %s',
    async (flags) => {
      const rerun = `${incremental} --dead dead ${flags}`;
      const { stdout, stderr, read } = await shell(
        `${rerun} first 2> log; rm ran; ${rerun} second; echo $?; rearguard journal j --results > stored`,
        {
          ...job,
          first: orders({ a: 1, edited: 2, gone: 3, mended: 'lost', failed: 'lost', z: 4 }),
          second: orders({ z: 4, new: 5, a: 1, edited: 6, mended: 7 }),
        },
      );
      const clean = lines(['z8', 'new10', 'a2', 'edited12', 'mended14']);
      expect({ stdout, dead: read('dead'), ran: read('ran') }).toEqual({
        stdout: '0\n',
        dead: '',
        ran: 'neweditedmended',
      });
      expect(stderr).not.toContain('REARGUARD_');
      expect([sorted(read('out')), sorted(read('stored'))]).toEqual([sorted(clean), sorted(clean)]);
      if (flags.includes('--ordered')) expect(read('out')).toBe(clean);
    },
  );

  it.each([
    ['the worker', 'worker.mjs', job['worker.mjs'].replace('factor * price', '3 * price')],
    ['an import', 'factor.mjs', 'export const factor = 3;'],
  ])('runs all tasks again after the edit of %s, and says so in one line', async (_, file, edited) => {
    const script = `${incremental} first; cp edited ${file}; ${incremental} first; echo $?`;
    const { stdout, stderr, read } = await shell(script, { ...job, edited });
    expect({ stdout, out: read('out') }).toEqual({ stdout: '0\n', out: lines(['a3', 'b6', 'c9']) });
    expect(stderr.match(/^.*REARGUARD_.*$/gm)).toEqual([
      expect.stringMatching(`^(?=.*REARGUARD_JOURNAL_EMPTIED).*the worker has loaded ${file}, which has changed`),
    ]);
  });

  it('runs all tasks again with other --worker-data', async () => {
    const rerun = 'rearguard run "$LOOKUP" tasks --size 1 --journal j --incremental --output out --worker-data';
    const files = { tasks: '"a"\n', first: '{"a":"x"}', second: '{"a":"y"}' };
    const { stdout, stderr, read } = await shell(`${rerun} first; ${rerun} second; echo $?`, files);
    expect({ stdout, out: read('out') }).toEqual({ stdout: '0\n', out: '"y"\n' });
    expect(stderr.match(/REARGUARD_\w+/g)).toEqual(['REARGUARD_JOURNAL_EMPTIED']);
  });

  it('runs all tasks again under another --job', async () => {
    const script = ['v1', 'v1', 'v2'].map((name) => `${incremental} first --job ${name}; echo $?`).join('; ');
    const { stdout, stderr, read } = await shell(script, job);
    expect([stdout, read('ran'), read('out')]).toEqual(['0\n0\n0\n', 'abcabc', FIRST_RESULTS]);
    expect(stderr.match(/^.*REARGUARD_.*$/gm)).toEqual([expect.stringMatching(/the job was .*v1.*, and is now .*v2/)]);
  });

  it('refuses the journal of another --job without --incremental', async () => {
    const script = ['v1', 'v2']
      .map((name) => `${onThreads} --journal j --resume --only-new first --job ${name}`)
      .join('; ');
    const { stderr, read } = await shell(script, job);
    expect([stderr, read('ran')]).toEqual([expect.stringContaining('belongs to another job'), 'abc']);
  });

  it.each(['thread', 'process'])('runs all tasks again after the edit of an --env-file, in a %s', async (isolation) => {
    const flags = `--size 1 --isolation ${isolation} --journal j --incremental --only-new`;
    const rerun = `node --env-file=settings '${BIN}' run worker.mjs tasks ${flags}; echo $?`;
    const { stdout, stderr } = await shell(`${rerun}; ${rerun}; echo TITLE=new > settings; ${rerun}`, {
      'worker.mjs': 'export default (task) => task + process.env.TITLE;',
      settings: 'TITLE=old\n',
      tasks: '"a"\n',
    });
    expect(stdout).toBe('"aold"\n0\n0\n"anew"\n0\n');
    expect(stderr.match(/^.*REARGUARD_.*$/gm)).toEqual([expect.stringContaining('settings, which has changed')]);
  });

  it('follows a relative path from the working directory', async () => {
    const rerun =
      'rearguard run ../worker.mjs ../tasks --size 1 --isolation thread --journal ../j --incremental --only-new';
    const script = `mkdir x y; echo 1 > x/a; echo 2 > y/a; cd x; ${rerun}; ${rerun}; cd ../y; ${rerun}`;
    const worker = "import fs from 'node:fs'; export default (file) => Number(fs.readFileSync(file));";
    expect((await shell(script, { 'worker.mjs': worker, tasks: '"a"\n' })).stdout).toBe('1\n2\n');
  });

  it('prints only the new results without --output, and takes a file as its standard input', async () => {
    const rerun = `${run} --journal j --incremental --only-new --id id`;
    const script = `${rerun} < first > old; ${rerun} < second; echo $?; ${rerun} < first`;
    const { stdout } = await shell(script, { ...job, second: orders({ a: 1, b: 5 }) });
    expect(stdout).toBe('"b10"\n0\n"b4"\n"c6"\n');
  });

  it.each([
    ['is empty', '', 'the input is empty'],
    ['has an invalid line', job.first.replace('"b"', '"b'), 'forgotten no task, because the input has invalid lines'],
    ['has a task without an id', job.first.replace('"id":"b",', ''), /forgotten no/],
  ])('fails, and forgets nothing, if the input %s', async (_, second, message) => {
    const rerun = `${incremental} --id id --ordered`;
    const script = `${rerun} first; ${rerun} second; echo $?; ${rerun} first; echo $?`;
    const { stdout, stderr, read } = await shell(script, { ...job, second });
    expect({ stdout, ran: read('ran'), out: read('out') }).toEqual({
      stdout: '1\n0\n',
      ran: 'abc',
      out: FIRST_RESULTS,
    });
    expect(stderr).toMatch(message);
  });

  it.each([': >', 'echo >', 'true | gzip >'])('keeps the results of one file of several after %s', async (empty) => {
    const [file, pack] = empty.includes('gzip') ? ['second.gz', 'gzip second;'] : ['second', ''];
    const rerun = `${incremental} --ordered first ${file}`;
    const script = `${pack} ${rerun}; cp ${file} good; ${empty} ${file}; ${rerun}; echo $?; cp good ${file}; ${rerun}`;
    const { stdout, stderr, read } = await shell(script, { ...job, second: orders({ d: 4 }) });
    expect({ stdout, ran: read('ran'), out: read('out') }).toEqual({
      stdout: '2\n',
      ran: 'abcd',
      out: `${FIRST_RESULTS}"d8"\n`,
    });
    expect(stderr).toContain(`${file} has no task`);
  });

  it.each(['cat first | $rerun', '$rerun first <(cat first)'])('refuses a pipe: %s', async (line) => {
    const { stdout, stderr, names } = await shell(
      `rerun='${run} --journal j --incremental --output out'; ${line}; echo $?`,
      job,
    );
    expect({ stdout, names }).toEqual({ stdout: '2\n', names: Object.keys(job).sort() });
    expect(stderr).toContain('--incremental cannot read a pipe');
  });
});

describe('a resumed run with --output', () => {
  const resume = `${onThreads} --journal j --resume --output out`;
  const edit = 'echo "export const factor = 3;" > factor.mjs';

  it('refuses edited code, and keeps the old results with --force', async () => {
    const script = `${resume} first; ${edit}; ${resume} second; echo $?; cp out refused; ${resume} second --force; echo $?`;
    const { stdout, stderr, read } = await shell(script, { ...job, second: job.first + orders({ d: 4 }) });
    expect({ stdout, refused: read('refused') }).toEqual({ stdout: '1\n0\n', refused: FIRST_RESULTS });
    expect(stderr).toMatch(/the worker's code has changed.*--incremental.*--force/);
    expect(read('out')).toBe(`${FIRST_RESULTS}"d12"\n`);
  });

  it('accepts a worker that was mended after a failure had ended the run', async () => {
    const script = `${resume} first --fail-fast; echo $?; cp mended worker.mjs; ${resume} first --fail-fast; echo $?`;
    const { stdout, read } = await shell(script, {
      ...job,
      first: orders({ a: 1, b: '2' }),
      mended: 'export default ({ id, price }) => id + 2 * price;',
    });
    expect({ stdout, out: read('out') }).toEqual({ stdout: '1\n0\n', out: lines(['a2', 'b4']) });
  });

  it.each([
    ['corrected', '', { a: 1, b: 5, c: 3 }, '--incremental', ['a2', 'b10', 'c6']],
    ['removed', '--id id', { a: 1, c: 3 }, '--skip-changed', ['a2', 'b4', 'c6']],
  ])('fails if a line was %s', async (_, flags, prices, remedy, results) => {
    const rerun = `${resume} ${flags}`;
    const script = `${rerun} first; ${rerun} second; echo $?; ${rerun} second ${remedy}; echo $?`;
    const { stdout, stderr, read } = await shell(script, { ...job, second: orders(prices) });
    expect({ stdout, out: sorted(read('out')) }).toEqual({ stdout: '1\n0\n', out: sorted(lines(results)) });
    expect(stderr).toMatch(/include 1 from the journal whose tasks are not in .*--incremental.*--skip-changed/);
  });

  it('replaces the failure of a mended task with --id and --outcomes', async () => {
    const rerun = `${resume} --id id --outcomes`;
    const script = `${rerun} broken; echo $?; ${rerun} first; echo $?`;
    const { stdout, read } = await shell(script, { ...job, broken: orders({ a: 1, b: 'lost', c: 3 }) });
    expect(stdout).toBe('3\n0\n');
    expect(
      read('out')
        .match(/(?<="result":")\w+|"error"/g)
        ?.sort(),
    ).toEqual(['a2', 'b4', 'c6']);
  });
});

describe('a resumed run without --output', () => {
  const resume = `${onThreads} --journal j --resume --only-new --id id`;

  it('outlasts edited code and removed lines', async () => {
    const script = `${resume} first > old; echo 'export const factor = 3;' > factor.mjs; ${resume} second; echo $?`;
    expect((await shell(script, { ...job, second: orders({ a: 1, d: 4 }) })).stdout).toBe('"d12"\n0\n');
  });

  it('removes the letter of a mended task from --dead, and keeps the others', async () => {
    const { read } = await shell(`${resume} first --dead dead; ${resume} second --dead dead`, {
      ...job,
      first: orders({ a: 'same', b: 'lost', c: 'old' }),
      second: orders({ a: 'same', b: 2, c: 'new' }),
    });
    expect(read('dead').match(/(?<="price":")\w+/g)).toEqual(['new', 'same']);
  });
});

it('refuses a read-only journal, and leaves no file that blocks the next run', async () => {
  // Root obeys the mode of a file only without this capability.
  const asUser = process.getuid?.() === 0 ? 'setpriv --bounding-set -dac_override' : '';
  const resume = `${asUser} ${onThreads} --journal j --resume --only-new`;
  const { stdout, stderr } = await shell(
    `${resume} first > old; chmod 400 j; ${resume} second; echo $? j*; chmod 600 j; ${resume} second; echo $?`,
    { ...job, second: orders({ d: 4 }) },
  );
  expect(stdout).toBe('1 j\n"d8"\n0\n');
  expect(stderr).toContain('the journal j cannot be written: this user needs permission');
});
